/** The maximum length of messages between servers while some of them are of an older release. */

import { expect, onTestFinished, test } from "vitest";
import { abi } from "../../../../host/index.js";
import { MemberTransport } from "../../../../host/port/cluster/member-address.js";
import { longestMessage } from "../../../../host/server/service/message-length.js";
import { eventually } from "../../../support/processes/harness.js";

const HOST = "127.0.0.1";
const MIB = 1 << 20;

/** An Append with `count` entries of so many bytes. */
function append(count: number, entryBytes: number): Uint8Array {
  const { Append, Entry, EntryFrame, Header, MessageFormat, MessageKind } = abi;
  const message = new Uint8Array(MessageFormat.APPEND + count * entryBytes);
  const view = new DataView(message.buffer);
  message[Header.kind] = MessageKind.APPEND;
  view.setUint32(Header.length, message.length, true);
  view.setUint32(MessageFormat.HEADER + Append.count, count, true);
  for (let at: number = MessageFormat.APPEND; at < message.length; at += entryBytes) {
    view.setUint32(at + Entry.length, entryBytes - EntryFrame.HEADER, true);
  }
  return message;
}

test("messages become longer once all members understand long requests", async () => {
  let level = 2;
  const place = (id: number) => ({ id, cluster: 1n, host: HOST, port: 0 });
  const sender = new MemberTransport(place(1), undefined, () => longestMessage(level));
  const receiver = new MemberTransport(place(2));
  onTestFinished(async () => void (await Promise.all([sender.stop(), receiver.stop()])));
  const lengths: number[] = [];
  const unreachable = () => undefined;
  await receiver.start({ message: (bytes) => void lengths.push(bytes.length), unreachable });
  await sender.start({ message: () => undefined, unreachable });
  sender.addPeer(2, receiver.address);
  await eventually("a connection", () => (sender.connected.length > 0 ? true : undefined));

  const long = append(3, MIB / 2);
  expect(sender.maxMessageBytes).toBe(MIB);
  sender.send(2, long);
  level = 3;
  expect(sender.maxMessageBytes).toBe(2 * MIB);
  sender.send(2, long);
  await eventually("both messages", () => (lengths.length === 2 ? true : undefined));
  expect(lengths).toEqual([append(1, MIB / 2).length, long.length]);
});

import { expect, it, onTestFinished } from "vitest";
import { connect, type Fetch } from "../../../host/client/replica/index.js";
import { callHandler, defineMachine } from "../../../host/index.js";
import { VirtualCluster } from "../replica/virtual-cluster.js";

const PAGE_LENGTH = 30_000;
const book = defineMachine({
  name: "book",
  initial: () => ({ letter: "a" }),
  commands: { write: (state, letter: string) => void Object.assign(state, { letter }) },
  queries: { page: ({ letter }) => letter.repeat(PAGE_LENGTH), search: (_, text: string) => text },
});

it("a client that adds and removes live queries gets only the results that it lacks", async () => {
  const cluster = new VirtualCluster(1);
  const replica = await cluster.start(book, 1);
  const handler = callHandler(replica, { calls: true, authorize: () => true });
  let received = 0;
  let beforeRequest = async () => {};
  const fetch: Fetch = async (url, init) => {
    await beforeRequest();
    const response = await handler(new Request(url, init));
    const counter = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, output) {
        received += chunk.length;
        output.enqueue(chunk);
      },
    });
    return new Response(response.body?.pipeThrough(counter, init), response);
  };
  const client = connect<typeof book>("http://a", { fetch });
  onTestFinished(() => client.close());
  const search = async (text: string) => {
    for await (const found of client.watch.search(text)) return found;
    return undefined;
  };
  const pages = client.watch.page();
  const nextLetter = async () => (await cluster.settle(pages.next())).value?.[0];

  expect(await nextLetter()).toBe("a");
  received = 0;
  for (const key of "0123456789") expect(await cluster.settle(search(key))).toBe(key);
  await cluster.sleep(100);
  expect(received).toBeLessThan(PAGE_LENGTH / 10);

  // The digest counts only for the first result of a request.
  for (const letter of "ba") {
    await cluster.settle(replica.commands.write(letter));
    expect(await nextLetter()).toBe(letter);
  }
  beforeRequest = () => replica.commands.write("c");
  await cluster.settle(search("between two requests"));
  expect(await nextLetter()).toBe("c");
});

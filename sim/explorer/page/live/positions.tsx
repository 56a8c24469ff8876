/** How far each member's log is, and what the member does in a second. */

import type { ClusterBody } from "../../../../host/server/cluster/cluster-body.js";
import { rateOf } from "./rates.js";
import type { Look } from "./watching.js";

/** The least number of entries that the bars tell apart: those of a healthy cluster then end in a line. */
const MIN_RANGE = 64;

type Member = ClusterBody["members"][number];

interface Props {
  readonly looks: readonly Look[];
  readonly selected: number;
  readonly onSelect: (id: number) => void;
}

const number = (value: number) => Math.round(value).toLocaleString("en");

export function Positions({ looks, onSelect, selected }: Props) {
  const members = looks.at(-1)?.cluster.members ?? [];
  const known = members.flatMap(({ status }) => (status === null ? [] : [status]));
  const newest = Math.max(0, ...known.map(({ lastIndex }) => lastIndex));
  const oldest = Math.min(newest, ...known.map(({ applied }) => applied));
  const range = Math.max(MIN_RANGE, (newest - oldest) * 1.25);
  return (
    <table class="positions">
      <caption>Logs</caption>
      <thead>
        <tr>
          <th scope="col">Node</th>
          <th scope="col">Up to entry {number(newest)}</th>
          <th scope="col">Keys</th>
          <th scope="col" class="wide">
            Messages/s
          </th>
          <th scope="col" class="wide">
            Syncs/s
          </th>
        </tr>
      </thead>
      <tbody>
        {members.map((member) => (
          <tr key={member.id} class={member.id === selected ? "selected" : ""}>
            <th scope="row">
              <button type="button" onClick={() => onSelect(member.id)}>
                <b>{member.id}</b> {member.status?.role === "LEADER" ? "leads" : member.witness ? "witness" : ""}
              </button>
            </th>
            <td class="log">
              <Log member={member} newest={newest} range={range} />
            </td>
            <td>{member.status === null ? "" : number(member.status.keys)}</td>
            <Rate value={rateOf(looks, member.id, ({ transport }) => transport?.messagesOut ?? 0)} />
            <Rate value={rateOf(looks, member.id, ({ storage }) => storage?.syncs ?? 0)} />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Rate({ value }: { readonly value: number | null }) {
  return <td class="wide">{value === null ? "" : number(value)}</td>;
}

function Log({ member, newest, range }: { member: Member; newest: number; range: number }) {
  const { http, problem, status } = member;
  if (status === null)
    return <span class="silent">{`${http ?? "this member"}: ${problem ?? "it does not answer"}`}</span>;
  const { applied, diskHangs, lastIndex } = status;
  const part = (index: number) => `${Math.max(0, 100 - ((newest - index) * 100) / range).toFixed(2)}%`;
  const lag = newest - applied;
  const words = diskHangs ? "its disk hangs" : lag === 0 ? "up to date" : `${number(lag)} behind`;
  return (
    <>
      <span class="bar" title={`${number(applied)} applied, ${number(lastIndex)} in the log`}>
        <span class="last" style={`width: ${part(lastIndex)}`} />
        <span class="applied" style={`width: ${part(applied)}`} />
      </span>
      <span class={diskHangs ? "silent" : "lag"}>{words}</span>
    </>
  );
}

/** The table of members: each one's address, role, lag and rates. */

import type { ClusterBody } from "../../../../host/server/cluster/cluster-body.js";
import { faultLabelOf } from "../../health.js";
import type { Look } from "./polling.js";
import { rateOf } from "./rates.js";

type Member = ClusterBody["members"][number];

interface Props {
  readonly looks: readonly Look[];
  readonly selected: number;
  readonly onSelect: (id: number) => void;
}

const number = (value: number) => Math.round(value).toLocaleString("en");

export function Members({ looks, onSelect, selected }: Props) {
  const members = looks.at(-1)?.cluster.members ?? [];
  const newest = Math.max(0, ...members.map(({ status }) => status?.commit ?? 0));
  return (
    <table class="members">
      <caption>Members</caption>
      <thead>
        <tr>
          <th scope="col">Node</th>
          <th scope="col">Address</th>
          <th scope="col">Lag</th>
          <th scope="col">Messages/s</th>
          <th scope="col">Syncs/s</th>
        </tr>
      </thead>
      <tbody>
        {members.map((member) => (
          <tr key={member.id} class={member.id === selected ? "selected" : ""}>
            <th scope="row">
              <button type="button" onClick={() => onSelect(member.id)}>
                <b>{member.id}</b> {roleOf(member)}
              </button>
            </th>
            <td class="address">{member.http ?? "a board"}</td>
            {member.status === null ? (
              <td colSpan={3} class="trouble">
                {member.problem ?? "unreachable"}
              </td>
            ) : (
              <>
                <Lag status={member.status} newest={newest} fault={faultLabelOf(member)} />
                <Rate value={rateOf(looks, member.id, ({ transport }) => transport?.messagesOut ?? 0)} />
                <Rate value={rateOf(looks, member.id, ({ storage }) => storage?.syncs ?? 0)} />
              </>
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function roleOf({ role, status, witness }: Member): string {
  if (status?.role === "LEADER") return "leader";
  return witness ? "witness" : role === "voter" ? "" : role;
}

function Rate({ value }: { readonly value: number | null }) {
  return <td class="rate">{value === null ? "" : number(value)}</td>;
}

interface LagProps {
  readonly status: NonNullable<Member["status"]>;
  /** The highest commit index of all members. */
  readonly newest: number;
  readonly fault: string | undefined;
}

/** The committed entries that a member has not applied, or its fault. */
function Lag({ fault, newest, status }: LagProps) {
  const { applied, lastIndex } = status;
  if (fault !== undefined) return <td class="trouble">{fault}</td>;
  const lag = Math.max(0, newest - applied);
  return (
    <td title={`${number(applied)} applied, ${number(lastIndex)} in the log`}>
      {lag === 0 ? "none" : `${number(lag)} ${lag === 1 ? "entry" : "entries"}`}
    </td>
  );
}

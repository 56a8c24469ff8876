/** A failing run of a user's machine: its steps, and each member's state at the step that is selected. */

import { useEffect, useState } from "preact/hooks";
import * as v from "#included/valibot";
import { reasonOf } from "../../../host/base/fs-errors.js";
import { type FailureFile, failureSchema, formatDuration } from "../../simulate/failure-file.js";
import { Header } from "./header.js";
import { useInSight } from "./panel/in-sight.js";

/** The file that an address names; undefined if it names none. It must lie beside the page. */
export function failureFileIn(hash: string): string | undefined {
  return /^#failure=([\w.-]+)$/.exec(hash)?.[1];
}

export function FailurePage({ file }: { readonly file: string }) {
  const [failure, setFailure] = useState<FailureFile | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  useEffect(() => {
    fetch(file)
      .then(async (response) => setFailure(v.parse(failureSchema, await response.json())))
      .catch((error: unknown) => setProblem(`${file} is no failing run of a machine: ${reasonOf(error)}`));
  }, [file]);
  return (
    <>
      <Header core={null}>{null}</Header>
      {problem !== null && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      {failure !== null && <Run failure={failure} />}
    </>
  );
}

const nameOf = (member: number) => (member === 0 ? "The model" : `Member ${member}`);

/** Drops a line's trailing comma, which it gains when another line follows although its value is unchanged. */
const withoutComma = (line: string) => line.replace(/,$/, "");

function Run({ failure }: { readonly failure: FailureFile }) {
  const { machine, seed, steps, text } = failure;
  const [selected, select] = useState(steps.length - 1);
  const current = useInSight<HTMLLIElement>(selected);
  const [headline, ...details] = text.split("\n");
  return (
    <main class="failure">
      <div class="health alarm" role="alert">
        <p class="summary">{`${machine}: ${headline}`}</p>
        <p>{[...details, `Seed ${seed}`].join(" · ")}</p>
      </div>
      <section aria-label="Steps">
        <input
          type="range"
          aria-label="Step"
          min={0}
          max={steps.length - 1}
          value={selected}
          onInput={(event) => select(event.currentTarget.valueAsNumber)}
        />
        <ol>
          {steps.map((step, at) => (
            <li key={at} class={step.kind} {...(at === selected && { ref: current })}>
              <button type="button" aria-current={at === selected} onClick={() => select(at)}>
                <small>{formatDuration(step.at)}</small>
                <span>{step.member === null ? step.text : `${nameOf(step.member)}: ${step.text}`}</span>
              </button>
            </li>
          ))}
        </ol>
      </section>
      <States failure={failure} selected={selected} />
    </main>
  );
}

/** Scrolls a long state to one of its lines, and leaves the page where it is. */
function reveal(line: HTMLElement | null): void {
  const state = line?.parentElement;
  state?.scrollTo({ top: (line?.offsetTop ?? 0) - state.clientHeight / 2 });
}

/**
 * Each member's latest state. A line is marked if another member lacks it after the same commands, and is bold if the selected step has
 * changed it.
 */
function States({
  failure: { states, steps },
  selected,
}: {
  readonly failure: FailureFile;
  readonly selected: number;
}) {
  const latest = new Map(
    steps.slice(0, selected + 1).flatMap((step) => (step.kind === "state" ? [[step.member ?? 0, step] as const] : [])),
  );
  const members = [...latest]
    .sort(([one], [other]) => one - other)
    .map(([member, { position, state, text }]) => ({
      member,
      position,
      text,
      lines: states[state ?? -1]?.split("\n"),
    }));
  const sets = members.flatMap(({ lines, position }) =>
    lines === undefined ? [] : [{ position, lines: new Set(lines.map(withoutComma)) }],
  );
  const isShared = (line: string, position: number | undefined) =>
    sets.every((set) => set.position !== position || set.lines.has(withoutComma(line)));
  const acting = steps[selected]?.kind === "state" ? steps[selected].member : undefined;
  const earlier = steps.slice(0, selected).findLast(({ kind, member }) => kind === "state" && member === acting);
  const before = new Set(states[earlier?.state ?? -1]?.split("\n").map(withoutComma));
  const show = (line: string, member: number, position: number | undefined) => {
    const text = `${line}\n`;
    if (!isShared(line, position)) return <mark ref={reveal}>{text}</mark>;
    return member === acting && before.size > 0 && !before.has(withoutComma(line)) ? <b ref={reveal}>{text}</b> : text;
  };
  return (
    <div class="states">
      {members.length === 0 && <p class="hint">No member has a state yet.</p>}
      {members.map(({ lines, member, position, text }) => (
        <section
          key={member}
          class={member === steps[selected]?.member ? "card acting" : "card"}
          aria-label={nameOf(member)}
        >
          <h2>
            {nameOf(member)} <small>{text}</small>
          </h2>
          {lines === undefined && <p class="hint">Give simulate a view of the store to see its contents.</p>}
          <pre>{lines?.map((line) => show(line, member, position))}</pre>
        </section>
      ))}
    </div>
  );
}

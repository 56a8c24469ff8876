/** All logs side by side: each node's entry at an index, whether it is on disk, and whether it is committed. */

import { memo } from "preact/compat";
import { useEffect, useRef } from "preact/hooks";
import type { EntryView, NodeView, Scene } from "../scene/scene.js";
import { nodeIn, type Selection } from "./player.js";

/** The width of an entry with its gap, and of the label before the entries, in px. */
const ENTRY = 64;
const HEAD = 92;
const MIN_ENTRIES = 4;
const MAX_ENTRIES = 40;

interface Props {
  readonly scene: Scene;
  readonly selection: Selection;
  readonly onSelect: (selection: Selection) => void;
  /** Called with the number of entries that there is room for. */
  readonly onRoom: (entries: number) => void;
  /** Shows logs up to another index; the newest ones if undefined. */
  readonly onScroll: (lastIndex: number | undefined) => void;
}

/** An entry's description for screen readers. */
function describe({ applied, committed, durable, index, kind, term, text }: EntryView): string {
  const what = kind === "start" ? "beginning of the term" : kind === "members" ? "members" : text;
  const how = applied ? "applied" : committed ? "committed" : durable ? "on disk" : "not on disk yet";
  return `${index}: ${what}, term ${term}, ${how}`;
}

function Entry({ entry, isSelected, onSelect }: { entry: EntryView; isSelected: boolean; onSelect: () => void }) {
  const { applied, committed, durable, kind, term, text } = entry;
  const state = committed ? "committed" : durable ? "durable" : "fresh";
  return (
    <td>
      <button
        type="button"
        // There are too many to go through: a key selects them one after the other.
        tabIndex={-1}
        class={`entry ${state} ${applied ? "applied" : ""} ${kind} ${isSelected ? "selected" : ""}`}
        style={`--term: var(--term-${term % 8})`}
        title={describe(entry)}
        aria-label={describe(entry)}
        aria-pressed={isSelected}
        onClick={onSelect}
      >
        <span class="text">{kind === "start" ? "start" : text}</span>
        <span class="of">t{term}</span>
      </button>
    </td>
  );
}

function Row({ indexes, node, onSelect, selection }: Pick<Props, "onSelect" | "selection"> & RowProps) {
  const byIndex = new Map(node.entries.map((entry) => [entry.index, entry]));
  const selected = selection !== null && "entry" in selection && selection.of === node.id ? selection.entry : 0;
  const isElsewhere = node.last > 0 && node.last < (indexes[0] ?? 0);
  return (
    <tr class={`${node.up ? "" : "down"} ${node.id === nodeIn(selection) ? "selected" : ""}`}>
      <th scope="row">
        <button type="button" onClick={() => onSelect({ node: node.id })}>
          <b>{node.id}</b> {node.role === "leader" && node.up ? "leads" : node.up ? "" : "down"}
        </button>
      </th>
      {isElsewhere && (
        <td class="elsewhere" colSpan={indexes.length}>
          {`ends with entry ${node.last.toLocaleString("en")}`}
        </td>
      )}
      {!isElsewhere &&
        indexes.map((index, column) => {
          const entry = byIndex.get(index);
          // Cells are used again when the window moves.
          if (entry !== undefined) {
            const isSelected = index === selected;
            const select = () => onSelect(isSelected ? null : { entry: index, of: node.id });
            return <Entry key={column} entry={entry} isSelected={isSelected} onSelect={select} />;
          }
          const isInSnapshot = index < node.first && index <= node.snapshot;
          return (
            <td key={column}>
              {isInSnapshot && <span class="entry in-snapshot" title={`${index}: in the snapshot`} />}
            </td>
          );
        })}
    </tr>
  );
}

interface RowProps {
  readonly node: NodeView;
  readonly indexes: readonly number[];
}

function LogTable({ onRoom, onScroll, onSelect, scene, selection }: Props) {
  const frame = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (frame.current === null) return undefined;
    const observer = new ResizeObserver(([box]) => {
      if (box === undefined) return;
      onRoom(Math.min(MAX_ENTRIES, Math.max(MIN_ENTRIES, Math.floor((box.contentRect.width - HEAD) / ENTRY))));
    });
    observer.observe(frame.current);
    return () => observer.disconnect();
  }, [onRoom]);
  const [first, last] = scene.window;
  const indexes = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  const newest = Math.max(...scene.nodes.map((node) => node.last));
  const shown = scene.nodes.filter((node) => node.member || node.last > 0);
  const move = (by: number) => onScroll(last + by >= newest ? undefined : Math.max(indexes.length, last + by));
  return (
    <section class="logs" ref={frame} aria-label="Logs">
      <table>
        <thead>
          <tr>
            <th>
              <span class="pages">
                <button
                  type="button"
                  disabled={first <= 1}
                  onClick={() => move(-indexes.length + 1)}
                  aria-label="Older entries"
                >
                  ‹
                </button>
                <button
                  type="button"
                  disabled={last >= newest}
                  onClick={() => move(indexes.length - 1)}
                  aria-label="Newer entries"
                >
                  ›
                </button>
              </span>
            </th>
            {indexes.map((index, column) => (
              <th key={column} scope="col" class={index <= scene.committed ? "committed" : ""}>
                {index <= newest ? index : ""}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((node) => (
            <Row key={node.id} node={node} indexes={indexes} selection={selection} onSelect={onSelect} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** The table of logs, redrawn only when a step was taken, and not while messages move. */
export const Logs = memo(LogTable, (before, after) => {
  const [a, b] = [before.scene, after.scene];
  const isSameRun = a.position === b.position && a.length === b.length && a.digest === b.digest;
  return isSameRun && a.window.join() === b.window.join() && before.selection === after.selection;
});

/** One key: its value, which can be changed or removed, and a form for another key. */

import { useEffect, useState } from "preact/hooks";
import { sentence } from "../../../../host/base/usage-error.js";
import { withLineEndsOf } from "../../line-ends.js";
import { describeError, Refused, retryUntilResponse } from "./node.js";
import { change, type Entry, type Lease, readKey, readLease, sizeOf } from "./store.js";

const CHANGED = "It has changed meanwhile. Look at it again first.";
const EDITED = "It has changed since you opened it. Copy what you need, close the key, and open it again.";
const MIXED = "Not saved: its lines end in different ways, and this form would make them alike. Use metalraft put.";

/** A form's changes to the store. Its buttons are off during one, or a second click would conflict with the first. */
function useChanges() {
  const [isBusy, setBusy] = useState(false);
  const [remark, setRemark] = useState<string | null>(null);
  /** Makes a change, and resolves with whether it has succeeded. `refused` is the remark for a conflict. */
  const attempt = async (act: () => Promise<boolean>, refused: string): Promise<boolean> => {
    setBusy(true);
    const failure = await act().then((isDone) => (isDone ? null : refused), describeFailure);
    setRemark(failure);
    setBusy(false);
    return failure === null;
  };
  return { attempt, isBusy, remark, setRemark };
}

function describeFailure(error: unknown): string {
  const outcome = error instanceof Refused && error.isDefinite ? "Not done" : "Outcome unknown";
  return sentence(`${outcome}: ${describeError(error)}`);
}

interface EntryProps {
  readonly name: string;
  /** The key's latest known revision. The key is read again when that grows. */
  readonly revision: number;
  /** Called when the user begins to edit the value, and when that ends. */
  readonly onEdit: (isEdited: boolean) => void;
}

export function EntryForm({ name, onEdit, revision }: EntryProps) {
  const [entry, setEntry] = useState<Entry | null>(null);
  const [text, setText] = useState<string | null>(null);
  const { attempt, isBusy, remark, setRemark } = useChanges();
  const [problem, setProblem] = useState<string | null>(null);
  useEffect(() => {
    // Text that is being edited is not overwritten.
    if (text !== null) return undefined;
    const show = (found: Entry | null) => {
      setEntry(found);
      setProblem(null);
    };
    return retryUntilResponse(
      () => readKey(name),
      show,
      (error) => setProblem(sentence(`It cannot be read: ${describeError(error)}`)),
    );
  }, [name, revision, text]);
  const edit = (written: string | null) => {
    setText(written);
    onEdit(written !== null);
  };
  if (entry === null) return <p class="hint">{problem ?? "Reading…"}</p>;
  const save = async () => {
    const value = withLineEndsOf(entry.value ?? "", text ?? "");
    if (value === undefined) {
      setRemark(MIXED);
      return;
    }
    const put = { key: name, value, lease: entry.lease };
    if (await attempt(() => change(name, entry.revision, { put }), EDITED)) edit(null);
  };
  const remove = async () => {
    const refused = text === null ? CHANGED : EDITED;
    if (await attempt(() => change(name, entry.revision, { delete: { key: name } }), refused)) edit(null);
  };
  return (
    <form
      class="entry-form"
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      {entry.value === undefined ? (
        <p class="hint">{`${sizeOf(entry)} bytes that are not text.`}</p>
      ) : (
        <textarea
          aria-label={`Value of ${name}`}
          rows={Math.min(12, (text ?? entry.value).split("\n").length + 1)}
          value={text ?? entry.value}
          onInput={(event) => edit(event.currentTarget.value)}
        />
      )}
      <div class="actions">
        <button type="submit" class="primary" disabled={text === null || isBusy}>
          Save
        </button>
        <Delete name={name} isBusy={isBusy} onDelete={() => void remove()} />
        <small>{`revision ${entry.revision}, created at ${entry.created}`}</small>
      </div>
      {entry.lease !== undefined && <LeaseNote id={entry.lease} />}
      {(remark ?? problem) !== null && <p role="alert">{remark ?? problem}</p>}
    </form>
  );
}

interface DeleteProps {
  readonly name: string;
  readonly isBusy: boolean;
  readonly onDelete: () => void;
}

/** A button that deletes a key after asking for confirmation. */
function Delete({ isBusy, name, onDelete }: DeleteProps) {
  const [isAsking, setAsking] = useState(false);
  // The key stays in the list for a moment after its deletion, so the question must go at once.
  const confirm = () => {
    setAsking(false);
    onDelete();
  };
  return (
    <>
      <button type="button" class="do" disabled={isBusy} onClick={() => setAsking(!isAsking)}>
        {isAsking ? "Keep it" : "Delete"}
      </button>
      {isAsking && (
        <p class="question" role="alert">
          Delete <code>{name}</code>? This cannot be undone.{" "}
          <button type="button" class="primary danger" onClick={confirm}>
            Yes, delete
          </button>
        </p>
      )}
    </>
  );
}

/** The interval between reads of a lease, in ms. */
const LEASE_INTERVAL = 2000;

function LeaseNote({ id }: { readonly id: string }) {
  const [lease, setLease] = useState<Lease | null>(null);
  useEffect(() => {
    // Only a leader knows the time that is left.
    const look = () => void readLease(id).then(setLease, () => setLease(null));
    const timer = setInterval(look, LEASE_INTERVAL);
    look();
    return () => clearInterval(timer);
  }, [id]);
  const left = lease === null ? "" : `: ${lease.ttl} of ${lease.granted} s left`;
  return <p class="hint">{`The key ends with lease ${id}${left}.`}</p>;
}

export function NewEntry() {
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  const { attempt, isBusy, remark } = useChanges();
  const add = async () => {
    if (!(await attempt(() => change(key, null, { put: { key, value } }), "There is such a key already."))) return;
    setKey("");
    setValue("");
  };
  return (
    <form
      class="new-entry"
      onSubmit={(event) => {
        event.preventDefault();
        void add();
      }}
    >
      <input
        value={key}
        required
        placeholder="New key"
        aria-label="New key"
        onInput={(event) => setKey(event.currentTarget.value)}
      />
      <textarea
        rows={Math.min(12, value.split("\n").length)}
        value={value}
        placeholder="Value"
        aria-label="Value of the new key"
        onInput={(event) => setValue(event.currentTarget.value)}
      />
      <button type="submit" class="primary" disabled={isBusy}>
        Add
      </button>
      {remark !== null && <p role="alert">{remark}</p>}
    </form>
  );
}

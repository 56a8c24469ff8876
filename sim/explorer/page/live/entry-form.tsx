/** One key: its value, which can be changed or removed, and a form for another key. */

import { useEffect, useRef, useState } from "preact/hooks";
import { sentence } from "../../../../host/base/usage-error.js";
import { withLineEndsOf } from "../../line-ends.js";
import { describeError, Refused, retryUntilResponse } from "./node.js";
import { change, type Entry, type Lease, type Outcome, readKey, readLease, sizeOf } from "./store.js";

const CHANGED = "It has changed meanwhile. Look at it again first.";
const EDITED = "It has changed since you opened it. Copy what you need, close the key, and open it again.";
const MIXED = "Not saved: its lines end in different ways, and this form would make them alike. Use metalraft put.";

/** The place in the transaction with which the node's message about a bad key or value begins. Users never see one. */
const FIELD_PATH = /^(compare|then)\.[\w.]+: /;

/**
 * A form's changes to the store, one at a time, because a second click would conflict with the first. Its buttons show
 * that by `aria-disabled`: with `disabled`, they would lose the focus.
 */
function useChanges() {
  const [isBusy, setBusy] = useState(false);
  const [remark, setRemark] = useState<string | null>(null);
  /** Makes a change, and resolves with its outcome if it has succeeded. `refused` is the remark for a conflict. */
  const attempt = async (act: () => Promise<Outcome>, refused: string): Promise<Outcome | null> => {
    if (isBusy) return null;
    setBusy(true);
    try {
      const outcome = await act();
      setRemark(outcome.succeeded ? null : refused);
      return outcome.succeeded ? outcome : null;
    } catch (error) {
      setRemark(describeFailure(error));
      return null;
    } finally {
      setBusy(false);
    }
  };
  return { attempt, isBusy, remark, setRemark };
}

function describeFailure(error: unknown): string {
  const outcome = error instanceof Refused && error.isDefinite ? "Not done" : "Outcome unknown";
  return sentence(`${outcome}: ${describeError(error).replace(FIELD_PATH, "")}`);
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
  /** The present text, for a reply that arrives after the user has typed more. */
  const latestText = useRef(text);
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
    latestText.current = written;
    onEdit(written !== null);
  };
  if (entry === null) return <p class="hint">{problem ?? "Reading…"}</p>;
  const save = async () => {
    if (text === null) return;
    const value = withLineEndsOf(entry.value ?? "", text);
    if (value === undefined) {
      setRemark(MIXED);
      return;
    }
    const put = { key: name, value, lease: entry.lease };
    const saved = await attempt(() => change(name, entry.revision, { put }), EDITED);
    if (saved === null) return;
    // Any further text is an edit of the saved value, and must not conflict with it.
    setEntry({ ...entry, value, revision: saved.revision ?? entry.revision });
    if (latestText.current === text) edit(null);
  };
  const remove = async () => {
    const refused = text === null ? CHANGED : EDITED;
    const removed = await attempt(() => change(name, entry.revision, { delete: { key: name } }), refused);
    if (removed !== null && latestText.current === text) edit(null);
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
        <button type="submit" class="primary" aria-disabled={text === null || isBusy}>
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
    if (isBusy) return;
    setAsking(false);
    onDelete();
  };
  return (
    <>
      <button type="button" class="do" aria-disabled={isBusy} onClick={() => isBusy || setAsking(!isAsking)}>
        {isAsking ? "Keep it" : "Delete"}
      </button>
      {isAsking && (
        <p class="question" role="alert">
          Delete <code>{name}</code>? This cannot be undone.{" "}
          <button type="button" class="primary danger" aria-disabled={isBusy} onClick={confirm}>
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

const NO_DRAFT = { key: "", value: "" };

/** The form for a new key. `prefix` is that of the keys in the list. */
export function NewEntry({ prefix }: { readonly prefix: string }) {
  const [draft, setDraft] = useState(NO_DRAFT);
  const { key, value } = draft;
  /** The key that was added last. */
  const [added, setAdded] = useState<string | null>(null);
  const { attempt, isBusy, remark } = useChanges();
  const add = async () => {
    setAdded(null);
    if ((await attempt(() => change(key, null, { put: draft }), "There is such a key already.")) === null) return;
    setAdded(key);
    // The user may have begun to type the next key.
    setDraft((latest) => (latest === draft ? NO_DRAFT : latest));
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
        onInput={(event) => setDraft({ key: event.currentTarget.value, value })}
      />
      <textarea
        rows={Math.min(12, value.split("\n").length)}
        value={value}
        placeholder="Value"
        aria-label="Value of the new key"
        onInput={(event) => setDraft({ key, value: event.currentTarget.value })}
      />
      <button type="submit" class="primary" aria-disabled={isBusy}>
        Add
      </button>
      {remark !== null && <p role="alert">{remark}</p>}
      {added !== null && (
        <p class="hint" role="status">
          Added <code>{added}</code>.
          {!added.startsWith(prefix) && ` The list shows only keys that begin with ${prefix}.`}
        </p>
      )}
    </form>
  );
}

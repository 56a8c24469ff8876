/** The key browser: a live view of the store, in which keys can be edited. */

import { useEffect, useState } from "preact/hooks";
import { sentence } from "../../../../host/base/usage-error.js";
import { NewEntry } from "./entry-form.js";
import { FolderRow, KeyRow, nameOf } from "./key-row.js";
import { describeError, type Login, Refused, retryUntilResponse } from "./node.js";
import { SignIn } from "./sign-in.js";
import { type Entry, type Listing, listKeys } from "./store.js";

const FIRST = 100;
/** The maximum number of rows in the key browser. A longer prefix finds further keys. */
const MAX_ROWS = 2000;

interface Props {
  /** Up to where this node has applied the log: when it grows, keys may have changed. */
  readonly commit: number;
  /** The number of keys in the store. */
  readonly count: number;
  readonly onSignIn: (login: Login) => void;
}

/** The listing of a prefix, read again whenever `commit` grows, unless `isPaused`. */
function useListing(prefix: string, limit: number, commit: number, isPaused: boolean) {
  const [listing, setListing] = useState<Listing | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  /** Why this user may not list these keys. */
  const [denial, setDenial] = useState<string | null>(null);
  useEffect(() => {
    if (isPaused) return undefined;
    const show = (found: Listing) => {
      setListing(found);
      setProblem(null);
      setDenial(null);
    };
    const stop = retryUntilResponse(
      () => listKeys(prefix, limit),
      show,
      (error) => {
        if (error instanceof Refused && error.isDenied) {
          // The response stays the same until something is written, or other keys are asked for.
          stop();
          setListing(null);
          setProblem(null);
          setDenial(error.message);
        } else setProblem(describeError(error));
      },
    );
    return stop;
  }, [prefix, limit, commit, isPaused]);
  return { denial, listing, problem };
}

export function Keys({ commit, count, onSignIn }: Props) {
  const [prefix, setPrefix] = useState("");
  const [limit, setLimit] = useState(FIRST);
  const [isLeaving, setLeaving] = useState(false);
  const [open, setOpen] = useState<string | null>(null);
  /** The entry whose value the user is editing. It stays on screen, whatever the list has. */
  const [edited, setEdited] = useState<Entry | null>(null);
  const { denial, listing, problem } = useListing(prefix, limit, commit, isLeaving);
  const goTo = (name: string | null) => {
    setOpen(name);
    setEdited(null);
  };
  const listed = listing?.keys ?? [];
  const isListed = edited === null || listed.some((entry) => nameOf(entry) === nameOf(edited));
  if (isLeaving) return <SignIn reason={denial ?? ""} onSignIn={onSignIn} />;
  return (
    <section class="card keys" aria-label="Keys" onClickCapture={ignoreRepeatedClick}>
      <h2>
        Keys <small>{count.toLocaleString("en")}</small>
      </h2>
      <input
        type="search"
        value={prefix}
        placeholder="Keys that begin with…"
        aria-label="Keys that begin with"
        onInput={(event) => setPrefix(event.currentTarget.value)}
      />
      <Path prefix={prefix} onOpen={setPrefix} />
      {denial !== null && (
        <>
          <p class="hint">{`${sentence(denial)} Enter above how yours begin.`}</p>
          <button type="button" class="do" onClick={() => setLeaving(true)}>
            Sign in as somebody else
          </button>
        </>
      )}
      {problem !== null && <p class="hint">{sentence(`The keys cannot be read: ${problem}`)}</p>}
      {listing?.keys.length === 0 && listing.folders.length === 0 && (
        <p class="hint">{prefix === "" ? "No key yet." : "No key begins like that."}</p>
      )}
      <ul>
        {listing?.folders.map((path) => (
          <FolderRow key={path} path={path} onOpen={setPrefix} />
        ))}
        {(isListed ? listed : [...listed, edited]).map((entry) => (
          <KeyRow
            key={nameOf(entry)}
            entry={entry}
            isOpen={nameOf(entry) === open}
            onOpen={goTo}
            onEdit={(isEdited) => setEdited((other) => (isEdited ? entry : other?.key === entry.key ? null : other))}
          />
        ))}
      </ul>
      {listing?.more === true && limit < MAX_ROWS && (
        <button type="button" class="do" onClick={() => setLimit(Math.min(MAX_ROWS, limit * 2))}>
          More
        </button>
      )}
      {listing?.more === true && limit >= MAX_ROWS && <p class="hint">There are more: say how they begin.</p>}
      <NewEntry prefix={prefix} />
    </section>
  );
}

/** By the second click of a double-click, another row or button may have moved under the pointer. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail < 2) return;
  event.preventDefault();
  event.stopPropagation();
}

/** The breadcrumb of the folders above a prefix. */
function Path({ onOpen, prefix }: { readonly prefix: string; readonly onOpen: (path: string) => void }) {
  if (!prefix.includes("/")) return null;
  const folders = [...prefix.matchAll(/[^/]*\//g)].map(({ 0: name, index }) => ({
    name,
    path: prefix.slice(0, index) + name,
  }));
  return (
    <nav class="path" aria-label="Folders">
      {[{ name: "All keys", path: "" }, ...folders].map(({ name, path }) => (
        <button key={path} type="button" disabled={path === prefix} onClick={() => onOpen(path)}>
          {name}
        </button>
      ))}
    </nav>
  );
}

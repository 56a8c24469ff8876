/** The rows of the key browser: a folder, or a key with the start of its value. */

import { useEffect, useState } from "preact/hooks";
import { EntryForm } from "./entry-form.js";
import { type Entry, readKey, sizeOf } from "./store.js";

/** Characters of a value that a row shows at most. */
const PREVIEW_LENGTH = 200;

export function nameOf({ key, keyBase64 }: Entry): string {
  return key ?? `base64 ${keyBase64 ?? ""}`;
}

export function FolderRow({ onOpen, path }: { readonly path: string; readonly onOpen: (path: string) => void }) {
  return (
    <li class="folder">
      <button type="button" onClick={() => onOpen(path)}>
        <code>{path}</code>
        <small>folder</small>
      </button>
    </li>
  );
}

interface Props {
  readonly entry: Entry;
  readonly isOpen: boolean;
  readonly onOpen: (name: string | null) => void;
  readonly onEdit: (isEdited: boolean) => void;
}

export function KeyRow({ entry, isOpen, onEdit, onOpen }: Props) {
  const { key, lease, revision, version } = entry;
  const preview = usePreview(key, revision);
  return (
    <li class={isOpen ? "open" : ""}>
      <button type="button" aria-expanded={isOpen} onClick={() => onOpen(isOpen ? null : nameOf(entry))}>
        <code>{nameOf(entry)}</code>
        <span class="value">{isOpen ? "" : preview}</span>
        <small>
          {lease !== undefined && <span class="lease">lease</span>}
          {version === 1 ? "set once" : `set ${version} times`}
        </small>
      </button>
      {isOpen && key !== undefined && <EntryForm name={key} revision={revision} onEdit={onEdit} />}
      {isOpen && key === undefined && <p class="hint">This key is not text. An etcd client can read it.</p>}
    </li>
  );
}

/** The start of a key's value, read once per revision. The list, which is reread at every change, has no values. */
function usePreview(key: string | undefined, revision: number): string {
  const [preview, setPreview] = useState("");
  useEffect(() => {
    if (key === undefined) return undefined;
    const reading = new AbortController();
    readKey(key, reading.signal).then(
      (found) => setPreview(found === null ? "" : (found.value?.slice(0, PREVIEW_LENGTH) ?? `${sizeOf(found)} bytes`)),
      // The list reports what is wrong with the node.
      () => undefined,
    );
    return () => reading.abort();
  }, [key, revision]);
  return preview;
}

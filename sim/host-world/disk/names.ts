/** File names and the changes to them on a disk. `File` is the type of whatever a name refers to. */

export type NameChange<File> =
  | { readonly remove: string }
  | { readonly name: string; readonly inode: File; readonly from?: string };

export function applyName<File>(names: Map<string, File>, change: NameChange<File>): void {
  if ("remove" in change) {
    names.delete(change.remove);
    return;
  }
  if (change.from !== undefined) names.delete(change.from);
  names.set(change.name, change.inode);
}

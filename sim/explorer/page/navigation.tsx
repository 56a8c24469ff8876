/** The parts of the page, and the way from one to the other. */

/** Whether a node of a running cluster serves this page: it says so in it. */
export const servedByNode = document.querySelector('meta[name="metalraft-node"]') !== null;

/** Whether an address shows that cluster, and not a simulated one. */
export function isLive(hash: string): boolean {
  return servedByNode && (hash === "" || hash === "#cluster");
}

export type Place = "cluster" | "simulator" | "tour";

const ALL: readonly { readonly place: Place; readonly hash: string; readonly name: string }[] = [
  { place: "cluster", hash: "#cluster", name: "Cluster" },
  { place: "simulator", hash: "#simulator", name: "Simulator" },
  { place: "tour", hash: "#tour=1", name: "Tour" },
];

export function Places({ here }: { readonly here: Place }) {
  return (
    <>
      {ALL.filter(({ place }) => servedByNode || place !== "cluster").map(({ hash, name, place }) => (
        <a key={place} href={hash} aria-current={place === here ? "page" : undefined}>
          {name}
        </a>
      ))}
    </>
  );
}

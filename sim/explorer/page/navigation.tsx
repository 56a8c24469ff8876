/** The navigation between the parts of the page. */

/** Whether a node of a running cluster serves this page, which it marks with a meta tag. */
export const servedByNode = document.querySelector('meta[name="metalraft-node"]') !== null;

/** Whether an address shows the running cluster, and not a simulated one. */
export function isLive(hash: string): boolean {
  return servedByNode && (hash === "" || hash === "#cluster");
}

export type Section = "cluster" | "simulator" | "tour";

/** The address of a run that no link describes. Loading it begins a new cluster. */
export const SIMULATOR = "#simulator";

/** The address of the user's run. The run is kept while the page shows the tour or the running cluster. */
export const opened: { hash: string | undefined } = { hash: undefined };

export function Navigation({ here }: { readonly here: Section }) {
  const links: readonly { readonly section: Section; readonly hash: string; readonly name: string }[] = [
    { section: "cluster", hash: "#cluster", name: "Cluster" },
    { section: "simulator", hash: opened.hash ?? SIMULATOR, name: "Simulator" },
    { section: "tour", hash: "#tour=1", name: "Tour" },
  ];
  return (
    <>
      {links
        .filter(({ section }) => servedByNode || section !== "cluster")
        .map(({ hash, name, section }) => (
          <a key={section} href={hash} aria-current={section === here ? "page" : undefined}>
            {name}
          </a>
        ))}
    </>
  );
}

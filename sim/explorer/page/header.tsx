/** The page's header: the navigation, and the core that runs. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Core } from "./client.js";

const THEMES = ["auto", "light", "dark"] as const;
type Theme = (typeof THEMES)[number];

const HINTS = { auto: "Colours as your system has them", light: "Light colours", dark: "Dark colours" } as const;

function storedTheme(): Theme {
  const stored = localStorage.getItem("theme");
  return THEMES.find((theme) => theme === stored) ?? "auto";
}

function show(theme: Theme): void {
  if (theme === "auto") delete document.documentElement.dataset["theme"];
  else document.documentElement.dataset["theme"] = theme;
}

interface Props {
  /** The core that runs here, or in the cluster that is shown. */
  readonly core: Pick<Core, "sha256"> | null;
  readonly children: ComponentChildren;
}

export function Header({ children, core }: Props) {
  const [theme, setTheme] = useState(() => {
    const stored = storedTheme();
    show(stored);
    return stored;
  });
  const next = () => {
    const following = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length] ?? "auto";
    localStorage.setItem("theme", following);
    show(following);
    setTheme(following);
  };
  return (
    <header>
      <h1>
        MetalRaft <span>explorer</span>
      </h1>
      <nav aria-label="Explorer">{children}</nav>
      {core !== null && (
        <p class="core" title={`sha256 of the core: ${core.sha256}`}>
          core <code>{core.sha256}</code>
        </p>
      )}
      <button type="button" class="theme" onClick={next} title={HINTS[theme]} aria-label={HINTS[theme]}>
        <svg viewBox="0 0 20 20" aria-hidden="true">
          <circle cx="10" cy="10" r="7" />
          {theme !== "light" && (
            <path d={theme === "dark" ? "M10 3a7 7 0 0 1 0 14a7 7 0 0 1 0-14" : "M10 3a7 7 0 0 1 0 14z"} />
          )}
        </svg>
      </button>
    </header>
  );
}

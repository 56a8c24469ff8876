// Builds the page and the server. In development, the server runs from its sources instead.
import { build } from "esbuild";
import { settings } from "../src/settings.ts";

const common = { bundle: true, format: "esm", sourcemap: true } as const;
const entryPoints = ["page/index.html", "page/page.ts", "page/page.css"];
await build({ ...common, entryPoints, outdir: settings.page, minify: true, loader: { ".html": "copy" } });
if (settings.development) await import("../src/server.ts");
else await build({ ...common, entryPoints: ["src/server.ts"], outdir: "dist", platform: "node", packages: "external" });

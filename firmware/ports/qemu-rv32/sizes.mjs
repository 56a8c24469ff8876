/**
 * Prints the sizes of the emulated board's images: flash by part, total RAM for one node of a cluster of five,
 * instructions for one committed proposal on a leader of three, and the cost of encrypted datagrams.
 *
 *   node firmware/ports/qemu-rv32/sizes.mjs [--json]
 *
 * The images have to be built: node host/tools/firmware.mjs.
 */

import { existsSync } from "node:fs";
import { aeadCost, BATCH, ENGINES, imageFile, sizes } from "../../../host/tools/firmware/firmware-rv32.mjs";

/** The ESP32-C3's clock, for the estimate. */
const CLOCK_MHZ = 160;

/** @param {number} bytes */
const kib = (bytes) => `${(bytes / 1024).toFixed(1)} KiB`;

/**
 * @param {string} title
 * @param {{ total: number, parts: Record<string, number> }} sizes
 */
function table(title, { total, parts }) {
  const rows = [...Object.entries(parts).filter(([, bytes]) => bytes > 0), ["in all", total]];
  const lines = rows.map(([name, bytes]) => `  ${String(name).padEnd(48)} ${kib(Number(bytes)).padStart(10)}`);
  return [title, ...lines].join("\n");
}

/** @param {import("../../../host/tools/firmware/firmware-rv32.mjs").Sizes} sizes */
function text({ engine, flash, ram, instructions, batched, node }) {
  const perSecond = Math.round((CLOCK_MHZ * 1e6) / instructions);
  return [
    `rv32imc, engine ${engine}`,
    table(" flash", flash),
    table(" RAM, one node of a cluster of five", ram),
    `  of the stack were used at most ${ram.stackUsed} bytes`,
    ` a committed proposal of 16 bytes on a leader of three: ${instructions} instructions`,
    `  with ${BATCH} proposals before each flush: ${batched}`,
    `  estimate: ${perSecond} a second at ${CLOCK_MHZ} MHz, if an instruction took a cycle`,
    table(" a whole node: flash", node.flash),
    table(" a whole node: RAM without the network", node.ram),
    `  the network takes ${kib(node.network)} of RAM more`,
  ].join("\n");
}

/** @param {import("../../../host/tools/firmware/firmware-rv32.mjs").AeadCost} cost */
function aeadText({ agree, flash, messages, ram }) {
  return [
    `sealed datagrams: ${kib(flash)} of flash, ${kib(ram)} of RAM, ${agree} instructions for a session (both sides)`,
    ...messages.map(({ bytes, open, seal }) => `  a message of ${bytes} bytes: ${seal} to seal, ${open} to open`),
  ].join("\n");
}

const lacking = ENGINES.map((engine) => imageFile(engine, "bench")).filter((file) => !existsSync(file));
if (lacking.length > 0) {
  process.stderr.write(`metalraft: not built yet: ${lacking.join(", ")}; run node host/tools/firmware.mjs\n`);
  process.exitCode = 1;
} else {
  const results = ENGINES.map(sizes);
  const aead = aeadCost("fast");
  const shown = process.argv.includes("--json")
    ? JSON.stringify([...results, aead])
    : [...results.map(text), aeadText(aead)].join("\n\n");
  process.stdout.write(`${shown}\n`);
}

/** Draws the panels of a Grafana dashboard, with the series that Prometheus answered, as an SVG. */

/**
 * @typedef {object} Panel
 * @property {string} type "row", "stat" or "timeseries".
 * @property {string} title
 * @property {{ x: number, y: number, w: number, h: number }} gridPos
 * @property {{ expr: string, legendFormat: string }[]} [targets]
 * @property {{ defaults: { unit?: string } }} [fieldConfig]
 *
 * @typedef {object} Series
 * @property {string} name
 * @property {[number, number][]} points Seconds and value.
 */

/** Pixels of a column and of a row of the dashboard's grid. */
const [COLUMN, ROW] = [50, 30];
const GAP = 8;
const COLORS = ["#3b6fb6", "#c96a1b", "#3f8f5c", "#a04b8c", "#8a7a1f", "#5b6472"];
const SHOWN_SERIES = 4;
const STYLE = `text{font:11px system-ui,sans-serif;fill:#3a4250}.title{font-weight:600;font-size:12px;fill:#1d2430}
.row{font-weight:600;font-size:14px;fill:#1d2430}.stat{font-size:34px;font-weight:600;fill:#2f6b46}.axis{fill:#77808d;font-size:10px}
.card{fill:#fff;stroke:#dfe3e8}.grid{stroke:#eceff2}path{fill:none;stroke-width:1.5;stroke-linejoin:round}`;

/** @param {string} text */
const escaped = (text) => text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

/**
 * A number as people read it.
 * @param {number} value
 * @param {string | undefined} unit
 */
function format(value, unit) {
  if (unit === "percentunit") return `${Math.round(value * 100)} %`;
  if (unit === "s") return value >= 1 ? `${round(value)} s` : `${round(value * 1000)} ms`;
  const suffix = { bytes: "B", Bps: "B/s", reqps: "/s", ops: "/s" }[unit ?? ""] ?? "";
  const [divisor, prefix] = value >= 1e9 ? [1e9, "G"] : value >= 1e6 ? [1e6, "M"] : value >= 1e4 ? [1e3, "k"] : [1, ""];
  return `${round(value / divisor)}${prefix === "" && suffix.startsWith("/") ? "" : " "}${prefix}${suffix}`.trim();
}

/** @param {number} value */
const round = (value) => (value >= 100 ? Math.round(value) : Number(value.toPrecision(2)));

/**
 * The next round number above a value, for the top of an axis.
 * @param {number} value
 */
function ceiling(value) {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5, 10].find((factor) => factor * power >= value) ?? 10) * power;
}

/** @param {Series} series */
const highest = ({ points }) => Math.max(0, ...points.map(([, value]) => value));

/**
 * @param {Panel} panel
 * @param {readonly Series[]} series
 * @param {number} seconds
 */
function drawChart({ fieldConfig, gridPos }, series, seconds) {
  const unit = fieldConfig?.defaults.unit;
  const [width, height] = [gridPos.w * COLUMN - GAP, gridPos.h * ROW - GAP];
  const [left, top, right, bottom] = [58, 30, width - 12, height - 34];
  const known = series
    .map((one) => ({ ...one, points: one.points.filter(([, value]) => Number.isFinite(value)) }))
    .sort((a, b) => highest(b) - highest(a));
  const max = ceiling(Math.max(0, ...known.map(highest)));
  /** @param {number} time */
  const x = (time) => left + ((right - left) * time) / seconds;
  /** @param {number} value */
  const y = (value) => bottom - ((bottom - top) * value) / max;
  const lines = [0, 0.5, 1].map(
    (part) => `<path class="grid" d="M${left} ${y(part * max)}H${right}"/>
<text class="axis" x="${left - 6}" y="${y(part * max) + 3}" text-anchor="end">${format(part * max, unit)}</text>`,
  );
  const paths = known.map(({ points }, i) => {
    // A gap where there is no value: the node did not answer.
    const steps = points.map(([time, value], at) => {
      const before = points[at - 1]?.[0] ?? Number.NEGATIVE_INFINITY;
      return `${time - before > 1.5 ? "M" : "L"}${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    });
    return `<path stroke="${COLORS[i % COLORS.length]}" d="${steps.join("")}"/>`;
  });
  const share = (right - 12) / Math.min(Math.max(known.length, 1), SHOWN_SERIES);
  const legend = known.slice(0, SHOWN_SERIES).map(({ name }, i) => {
    const from = 12 + i * share;
    const room = Math.floor((share - 16) / 5.6);
    const text = name.length > room ? `${name.slice(0, room - 1)}…` : name;
    return `<rect x="${from}" y="${height - 19}" width="8" height="3" fill="${COLORS[i % COLORS.length]}"/>
<text class="axis" x="${from + 12}" y="${height - 14}">${escaped(text)}</text>`;
  });
  return [...lines, ...paths, ...legend].join("\n");
}

/**
 * @param {Panel} panel
 * @param {readonly Series[]} series
 */
function drawStat({ fieldConfig, gridPos }, series) {
  const value = series[0]?.points.at(-1)?.[1] ?? Number.NaN;
  const text = Number.isNaN(value) ? "–" : format(Math.round(value * 100) / 100, fieldConfig?.defaults.unit);
  return `<text class="stat" x="${(gridPos.w * COLUMN - GAP) / 2}" y="${gridPos.h * ROW - 36}" text-anchor="middle">${text}</text>`;
}

/**
 * Draws the dashboard's panels as an SVG.
 * @param {ReadonlyMap<Panel, readonly Series[]>} responses
 * @param {number} seconds that the picture covers
 */
export function drawDashboard(responses, seconds) {
  const panels = [...responses].map(([panel, series]) => {
    const { gridPos, title, type } = panel;
    const at = `translate(${gridPos.x * COLUMN + GAP},${gridPos.y * ROW + GAP})`;
    if (type === "row") return `<g transform="${at}"><text class="row" x="2" y="16">${escaped(title)}</text></g>`;
    const content = type === "stat" ? drawStat(panel, series) : drawChart(panel, series, seconds);
    const size = `width="${gridPos.w * COLUMN - GAP}" height="${gridPos.h * ROW - GAP}"`;
    return `<g transform="${at}"><rect class="card" rx="4" ${size}/><text class="title" x="12" y="18">${escaped(title)}</text>
${content}</g>`;
  });
  const bottom = Math.max(...[...responses.keys()].map(({ gridPos }) => gridPos.y + gridPos.h));
  const [width, height] = [24 * COLUMN + GAP, bottom * ROW + GAP];
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}">
<title>The dashboard of a cluster</title>
<style>${STYLE}</style><rect width="100%" height="100%" fill="#f6f7f9"/>
${panels.join("\n")}
</svg>
`;
}

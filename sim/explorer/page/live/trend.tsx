/** Entries committed in each second of the last minute. */

const SECONDS = 60;
const HEIGHT = 32;

export function Trend({ rates, total }: { readonly rates: readonly number[]; readonly total: number }) {
  const max = Math.max(1, ...rates);
  const points = rates.map((rate, i) => `${SECONDS - rates.length + i},${(HEIGHT - (rate / max) * HEIGHT).toFixed(1)}`);
  const now = rates.at(-1) ?? 0;
  return (
    <div class="trend">
      <p>
        <b>{total.toLocaleString("en")}</b> entries committed
      </p>
      <p>
        <b>{Math.round(now).toLocaleString("en")}</b> a second
      </p>
      <svg viewBox={`0 -2 ${SECONDS} ${HEIGHT + 4}`} preserveAspectRatio="none" role="img">
        <title>{`Up to ${Math.round(max)} entries a second in the last minute`}</title>
        <polyline points={points.join(" ")} />
      </svg>
    </div>
  );
}

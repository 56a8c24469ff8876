/**
 * How long requests take, as a histogram for prom-client's registry. A histogram of prom-client's own finds the counters of a request
 * by a text of all its labels, which takes longer than anything else that this service does for a read.
 */

type Labels = { readonly method: string; readonly route: string; readonly status: number };

/** Requests with the same labels. */
interface Series {
  readonly labels: Labels;
  /** How many of them took longer than the bound before and not longer than this one; the last number is for all above. */
  readonly counts: number[];
  /** In seconds. */
  sum: number;
}

export class RequestDurations {
  readonly type = "histogram";
  readonly aggregator = "sum";
  readonly #series: Series[] = [];
  /** By method, route and status. */
  readonly #found = new Map<string, Map<string, Map<number, Series>>>();

  /** @param bounds of the buckets, in seconds */
  constructor(
    readonly name: string,
    readonly help: string,
    private readonly bounds: readonly number[],
  ) {}

  observe(method: string, route: string, status: number, seconds: number): void {
    const series = this.#found.get(method)?.get(route)?.get(status) ?? this.#begin({ method, route, status });
    let at = 0;
    for (const bound of this.bounds) {
      if (seconds <= bound) break;
      at += 1;
    }
    series.counts[at] = (series.counts[at] ?? 0) + 1;
    series.sum += seconds;
  }

  /** What the registry writes. */
  async get() {
    const { aggregator, help, name, type } = this;
    return { name, help, type, aggregator, values: this.#series.flatMap((series) => this.#valuesOf(series)) };
  }

  #begin(labels: Labels): Series {
    const { method, route, status } = labels;
    const series = { labels, counts: Array.from({ length: this.bounds.length + 1 }, () => 0), sum: 0 };
    const routes = this.#found.get(method) ?? new Map<string, Map<number, Series>>();
    const statuses = routes.get(route) ?? new Map<number, Series>();
    this.#found.set(method, routes.set(route, statuses.set(status, series)));
    this.#series.push(series);
    return series;
  }

  #valuesOf({ counts, labels, sum }: Series) {
    let count = 0;
    const buckets = [...this.bounds, "+Inf"].map((le, at) => {
      count += counts[at] ?? 0;
      return { metricName: `${this.name}_bucket`, labels: { le, ...labels }, value: count };
    });
    const whole = { metricName: `${this.name}_sum`, labels, value: sum };
    return [...buckets, whole, { metricName: `${this.name}_count`, labels, value: count }];
  }
}

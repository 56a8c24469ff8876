/** The SDK's configuration, from the flags and OpenTelemetry's standard variables. A bad variable is logged and ignored. */

import {
  defaultResource,
  detectResources,
  diag,
  envDetector,
  getNumberFromEnv,
  getStringFromEnv,
  OTLPTraceExporter,
  ParentBasedSampler,
  resourceFromAttributes,
  TraceIdRatioBasedSampler,
  type TracerConfig,
} from "#included/opentelemetry";

/** The path at which a collector accepts traces. */
const TRACES_PATH = "/v1/traces";
/** The time limit for a delivery with its retries, in ms. The SDK ignores a Retry-After that ends later. */
const DELIVERY_MS = 120_000;
/** One pair of a list "key=value,key=value", with a percent-encoded value. */
const PAIR = /^\s*$|^\s*[^\s=][^=]*=([^%]|%[0-9a-f]{2})*$/i;

export interface TracedProcess {
  readonly cluster: string;
  readonly id: number;
  /** The version of this package. */
  readonly version: string;
}

export function tracesUrl(address: string): URL {
  const url = new URL(address);
  const path = url.pathname.replace(/\/+$/, "");
  url.pathname = path.endsWith(TRACES_PATH) ? path : `${path}${TRACES_PATH}`;
  return url;
}

export function createExporter({ href: url }: URL): OTLPTraceExporter {
  checkPairs("OTEL_EXPORTER_OTLP_HEADERS");
  const stated =
    getNumberFromEnv("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT") ?? getNumberFromEnv("OTEL_EXPORTER_OTLP_TIMEOUT");
  return new OTLPTraceExporter(stated === undefined ? { url, timeoutMillis: DELIVERY_MS } : { url });
}

/** @param ratio the share of new traces that is recorded; it overrides the environment */
export function tracerConfig({ cluster, id, version }: TracedProcess, ratio: number | undefined): TracerConfig {
  checkPairs("OTEL_RESOURCE_ATTRIBUTES");
  const service = {
    "service.name": "metalraft",
    "service.version": version,
    "service.instance.id": `${cluster}-${id}`,
  };
  const resource = defaultResource()
    .merge(resourceFromAttributes(service))
    .merge(detectResources({ detectors: [envDetector] }))
    .merge(resourceFromAttributes({ "metalraft.cluster": cluster, "metalraft.node": id }));
  const share = ratio ?? ratioWithoutSampler();
  if (share === undefined) return { resource };
  return { resource, sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(share) }) };
}

/** The ratio in `OTEL_TRACES_SAMPLER_ARG` if no sampler is named. The SDK would ignore it then. */
function ratioWithoutSampler(): number | undefined {
  const text = getStringFromEnv("OTEL_TRACES_SAMPLER_ARG");
  if (text === undefined || getStringFromEnv("OTEL_TRACES_SAMPLER") !== undefined) return undefined;
  const ratio = Number(text);
  if (ratio >= 0 && ratio <= 1) return ratio;
  diag.warn(`OTEL_TRACES_SAMPLER_ARG is ${JSON.stringify(text)}: give a number from 0 to 1, or --otlp-ratio`);
  return undefined;
}

/** Warns of malformed pairs, which the SDK drops silently. The warning omits the text, which may be a secret. */
function checkPairs(variable: string): void {
  if ((getStringFromEnv(variable) ?? "").split(",").every((pair) => PAIR.test(pair))) return;
  diag.warn(`${variable} cannot be read: write key=value, several with commas between them`);
}

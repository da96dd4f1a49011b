/** Our spans as OpenTelemetry's, for code that uses its API. */
import { warnOnce } from "../warn_once.ts";
import {
  AdoptedSpan,
  counterparts,
  type OtelSpan,
  STATUS_ERROR,
  STATUS_OK,
} from "./open_telemetry.ts";
import { type Attributes, exceptionAttributes, Span } from "./span.ts";
import type { TraceContext } from "./trace_context.ts";

const ADVICE = "Use a Tracer without an exporter, whose spans OpenTelemetry's SDK records.";
const warnOfLink = /* @__PURE__ */ warnOnce("GROUNDWORK_SPAN_LINK");
const warnOfArray = /* @__PURE__ */ warnOnce("GROUNDWORK_SPAN_ARRAY");

/** The keys and values of W3C Trace Context, section 3.3.1.3, and the most members of a list. */
const STATE_KEY = /^(?:[a-z][\da-z_*/-]{0,255}|[\da-z][\da-z_*/-]{0,240}@[a-z][\da-z_*/-]{0,13})$/;
const STATE_VALUE = /^(?!.*[,=])[ -~]{0,255}[!-~]$/;
const MAX_STATE_MEMBERS = 32;

/** Returns the form in which OpenTelemetry takes a span of ours, or that of a remote caller. */
export function toOtelSpan(source: TraceContext): OtelSpan {
  return source instanceof AdoptedSpan ? source.original : new LentSpan(source);
}

type Exception = Partial<Error> & { code?: unknown };

/** OpenTelemetry's `TraceState`. */
class TraceState {
  readonly #members: string[];

  constructor(members: string[]) {
    this.#members = members;
  }

  get(key: string): string | undefined {
    return this.#members.find((member) => member.startsWith(`${key}=`))?.slice(key.length + 1);
  }

  set(key: string, value: string): TraceState {
    if (!STATE_KEY.test(key) || !STATE_VALUE.test(value)) return this;
    const members = [`${key}=${value}`, ...this.unset(key).#members];
    return new TraceState(members.slice(0, MAX_STATE_MEMBERS));
  }

  unset(key: string): TraceState {
    return new TraceState(this.#members.filter((member) => !member.startsWith(`${key}=`)));
  }

  serialize(): string {
    return this.#members.join(",");
  }
}

function isPrimitive(value: unknown): value is string | number | boolean {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean";
}

/** OpenTelemetry also allows arrays, which become JSON. It ignores all other values, and so do we. */
function flattened(attributes: object): Attributes {
  const kept = Object.entries(attributes).flatMap(([name, value]) => {
    if (name === "") return [];
    if (!Array.isArray(value)) return isPrimitive(value) ? [[name, value]] : [];

    warnOfArray(`A Tracer's span records the array "${name}" as JSON text. ${ADVICE}`);
    return [[name, JSON.stringify(value)]];
  });
  return Object.fromEntries(kept);
}

/** Whether a value is one of OpenTelemetry's forms of a time. */
function isTime(value: unknown): boolean {
  return typeof value === "number" || value instanceof Date || Array.isArray(value);
}

/** Reads a `Date`, `[seconds, nanoseconds]`, epoch milliseconds or a result of `performance.now()`. */
function epochMsOf(time: unknown): number | undefined {
  if (!isTime(time)) return undefined;

  const ms = Array.isArray(time) ? time[0] * 1_000 + time[1] / 1_000_000 : Number(time);
  if (!Number.isFinite(ms)) return undefined;
  const isRelative = typeof time === "number" && ms <= performance.now();
  return isRelative ? performance.timeOrigin + ms : ms;
}

/** OpenTelemetry's `Span`. Ours have no links, so adding one gives a warning. */
class LentSpan implements OtelSpan {
  readonly #context: TraceContext;
  readonly #span: Span | undefined;

  constructor(source: TraceContext) {
    this.#context = source;
    this.#span = source instanceof Span ? source : undefined;
    if (this.#span !== undefined) counterparts.set(this, this.#span);
  }

  spanContext(): ReturnType<OtelSpan["spanContext"]> & { isRemote: boolean } {
    const { traceId, spanId, flags, traceState } = this.#context;
    return {
      traceId,
      spanId,
      traceFlags: flags,
      traceState: traceState === "" ? undefined : new TraceState(traceState.split(",")),
      isRemote: this.#span === undefined,
    };
  }

  isRecording(): boolean {
    return this.#span?.isRecording ?? false;
  }

  setAttribute(name: string, value: unknown): this {
    return this.setAttributes({ [name]: value });
  }

  setAttributes(attributes: object): this {
    if (this.isRecording()) this.#span!.setAttributes(flattened(attributes));
    return this;
  }

  addEvent(name: string, attributesOrTime?: object, time?: unknown): this {
    if (!this.isRecording()) return this;
    const attributes = isTime(attributesOrTime) ? {} : flattened(attributesOrTime ?? {});
    this.#span!.addEventAt(epochMsOf(time ?? attributesOrTime), name, attributes);
    return this;
  }

  recordException(error: string | Exception, time?: unknown): void {
    const { code, name, message, stack }: Exception = typeof error === "string"
      ? { message: error }
      : error ?? {};
    const type = code ? String(code) : name;
    if (!type && !message) return;

    const details = { name: type, message, stack } as Partial<Error>;
    this.addEvent("exception", exceptionAttributes(details), time);
  }

  addLink(): this {
    if (this.isRecording()) warnOfLink(`A Tracer's span ignores links. ${ADVICE}`);
    return this;
  }

  addLinks(links: readonly unknown[]): this {
    return links.length > 0 ? this.addLink() : this;
  }

  setStatus({ code, message }: { code: number; message?: string }): this {
    if (code === STATUS_OK) this.#span?.recordStatus(null);
    if (code === STATUS_ERROR) this.#span?.recordStatus(typeof message === "string" ? message : "");
    return this;
  }

  updateName(name: string): this {
    this.#span?.updateName(name);
    return this;
  }

  end(time?: unknown): void {
    this.#span?.endAt(epochMsOf(time));
  }
}

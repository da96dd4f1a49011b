/** Our spans as OpenTelemetry's, for code that uses its API. */
import { AdoptedSpan, counterparts, type OtelSpan, STATUS_ERROR } from "./open_telemetry.ts";
import { type Attributes, exceptionAttributes, Span } from "./span.ts";
import type { TraceContext } from "./trace_context.ts";

/** Returns the form in which OpenTelemetry takes a span of ours, or that of a remote caller. */
export function toOtelSpan(source: TraceContext): OtelSpan {
  return source instanceof AdoptedSpan ? source.original : new LentSpan(source);
}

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
    return new TraceState([`${key}=${value}`, ...this.unset(key).#members]);
  }

  unset(key: string): TraceState {
    return new TraceState(this.#members.filter((member) => !member.startsWith(`${key}=`)));
  }

  serialize(): string {
    return this.#members.join(",");
  }
}

/** OpenTelemetry also allows arrays, which become JSON. */
function flattened(attributes: object): Attributes {
  return Object.fromEntries(
    Object.entries(attributes).map((
      [name, value],
    ) => [name, Array.isArray(value) ? JSON.stringify(value) : value ?? undefined]),
  );
}

/** OpenTelemetry's `Span`. Ours have neither links nor times that a caller chooses, so those are dropped. */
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
    return this.#span?.isSampled ?? false;
  }

  setAttribute(name: string, value: unknown): this {
    return this.setAttributes({ [name]: value });
  }

  setAttributes(attributes: object): this {
    this.#span?.setAttributes(flattened(attributes));
    return this;
  }

  addEvent(name: string, attributesOrTime: object = {}): this {
    this.#span?.addEvent(name, Array.isArray(attributesOrTime) ? {} : flattened(attributesOrTime));
    return this;
  }

  recordException(error: Error | string): void {
    this.addEvent(
      "exception",
      exceptionAttributes(typeof error === "string" ? { message: error } : error),
    );
  }

  addLink(): this {
    return this;
  }

  addLinks(): this {
    return this;
  }

  setStatus({ code, message = "" }: { code: number; message?: string }): this {
    if (code === STATUS_ERROR) this.#span?.fail(message);
    return this;
  }

  updateName(name: string): this {
    this.#span?.updateName(name);
    return this;
  }

  end(): void {
    this.#span?.end();
  }
}

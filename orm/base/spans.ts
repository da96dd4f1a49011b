/** The spans of statements, with OpenTelemetry's attributes for databases. Parameters stay out. */
import type { Attributes } from "../../_internal/trace/span.ts";
import { activeTracer } from "../../_internal/trace/active_trace.ts";

/** Whether the caller responds to a statement's error by reading again in another way. */
export type IsRetried = (error: unknown) => boolean;

/** The key of an {@linkcode IsRetried}. As a symbol, it stays out of a query that is serialized. */
export const IS_RETRIED = Symbol("isRetried");

/** A combined statement, or its options. An error that is retried stays out of logs and spans. */
export interface MayBeRetried {
  readonly [IS_RETRIED]?: IsRetried;
}

/** Returns a statement's first keyword. Unlike its text, that has few values, as a span's name should. */
export function operationOf(text: string): string {
  return /^[\s(]*([a-z]{1,20})\b/i.exec(text)?.[1]?.toUpperCase() ?? "SQL";
}

/** Runs a statement in a child of the active span. `database` says where it runs. */
export function inStatementSpan<Result>(
  database: Attributes,
  text: string,
  run: () => Promise<Result>,
  isRetried?: IsRetried,
): Promise<Result> {
  if (isRetried !== undefined) {
    // The caller gets every error, but the span only those that end the call.
    let result: Promise<Result>;
    const watch = () =>
      (result = run()).catch((error) => {
        if (!isRetried(error)) throw error;
      });
    return inStatementSpan(database, text, watch).then(() => result);
  }

  const attributes = { ...database, "db.query.text": text };
  return activeTracer()?.run(operationOf(text), run, { kind: "client", attributes }) ?? run();
}

/** Passes on the batches of a statement within a span, from the first request to the last batch. */
export async function* withStatementSpan<Batch>(
  database: Attributes,
  text: string,
  batches: AsyncIterable<Batch>,
): AsyncGenerator<Batch, void, void> {
  const attributes = { ...database, "db.query.text": text };
  const span = activeTracer()?.startSpan(operationOf(text), { kind: "client", attributes });
  try {
    yield* batches;
  } catch (error) {
    span?.fail(error);
    throw error;
  } finally {
    span?.end();
  }
}

import { HttpError } from "./http_error.ts";

/** The status for each code of the ORM's `DatabaseError` that is not a fault of the program. */
const STATUSES: ReadonlyMap<unknown, number> = new Map([
  ["bad_value", 400],
  ["not_found", 404],
  ["unique", 409],
  ["foreign_key", 409],
  ["stale", 409],
  ["serialization", 409],
  ["check", 422],
  ["not_null", 422],
  ["aborted", 503],
  ["busy", 503],
  ["connection", 503],
]);

/** PostgreSQL's code for a missing privilege, and for a row that a policy refuses. */
const INSUFFICIENT_PRIVILEGE = "42501";

/**
 * Returns an {@linkcode HttpError} with the usual status for a `DatabaseError` of the ORM, and any
 * other error as it is. The client sees only the status's reason phrase.
 *
 * | Status | Codes                                                   |
 * | ------ | ------------------------------------------------------- |
 * | 400    | `bad_value`                                             |
 * | 403    | A refusal by a policy, or a missing privilege           |
 * | 404    | `not_found`                                             |
 * | 409    | `unique`, `foreign_key`, `stale`, `serialization`       |
 * | 422    | `check`, `not_null`                                     |
 * | 503    | `aborted`, `busy`, `connection`                         |
 *
 * A 503 has `Retry-After`. Other codes stay a 500, also `unknown_outcome`, whose write is not safe
 * to repeat.
 *
 * @example
 * ```ts
 * import { DatabaseError } from "@groundwork/std/orm";
 * import { App, toHttpError } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().get("/", () => {
 *   throw new DatabaseError("not_found", "There is no such row");
 * });
 * app.onError((error) => {
 *   throw toHttpError(error);
 * });
 * assertEquals((await app.request("/")).status, 404);
 * ```
 *
 * @category Application
 */
export function toHttpError<Thrown>(error: Thrown): HttpError | Thrown {
  if (!(error instanceof Error) || error.name !== "DatabaseError") return error;

  const { code, sqlState } = error as { code?: unknown; sqlState?: unknown };
  const status = sqlState === INSUFFICIENT_PRIVILEGE ? 403 : STATUSES.get(code);
  if (status === undefined) return error;

  const headers: HeadersInit = status === 503 ? { "retry-after": "1" } : {};
  return new HttpError(status, undefined, { cause: error, headers });
}

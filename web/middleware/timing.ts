import { callerClock } from "../../_internal/time.ts";
import { quote } from "../request/headers.ts";
import type { MiddlewareWith } from "../context.ts";

/**
 * Measures what a response takes, for the browser's developer tools; see {@linkcode timing}.
 *
 * @see {@linkcode timing} for an example.
 *
 * @category Middleware
 */
export class Timing {
  readonly #entries: string[] = [];

  /** Adds a duration that you measured. */
  add(name: string, durationMs: number, description?: string): void {
    const token = name.replace(/[^\w!#$%&'*+.^`|~-]/g, "_");
    const told = description === undefined ? "" : `;desc=${quote(description)}`;
    this.#entries.push(`${token};dur=${Math.round(durationMs * 10) / 10}${told}`);
  }

  /**
   * Measures a piece of work, whether it succeeds or fails, and returns what it returns.
   *
   * @example
   * ```ts
   * import { Timing } from "@groundwork/std/web";
   * import { assertEquals, assertMatch } from "@std/assert";
   *
   * const timing = new Timing();
   * assertEquals(await timing.measure("db", () => 7), 7);
   * assertMatch(String(timing), /^db;dur=/);
   * ```
   */
  async measure<Result>(name: string, work: () => Result | Promise<Result>): Promise<Result> {
    const startMs = callerClock.monotonic();
    try {
      return await work();
    } finally {
      this.add(name, callerClock.monotonic() - startMs);
    }
  }

  /** The header's value. */
  toString(): string {
    return this.#entries.join(", ");
  }
}

/**
 * Sends a `Server-Timing` header with the total time, and the durations that handlers measure with
 * the variable `timing`. Any client can read it: leave it out where durations are a secret.
 *
 * @example
 * ```ts
 * import { App, type Timing, timing } from "@groundwork/std/web";
 * import { assertMatch } from "@std/assert";
 *
 * const app = new App<{ timing: Timing }>();
 * app.use(timing());
 * app.get("/", async (c) => c.json(await c.get("timing").measure("db", () => [1, 2])));
 * const { headers } = await app.request("/");
 * assertMatch(headers.get("server-timing")!, /^db;dur=[\d.]+, total;dur=[\d.]+$/);
 * ```
 *
 * @category Middleware
 */
export function timing(): MiddlewareWith<{ timing: Timing }> {
  if (Object.keys(arguments[0] ?? {}).length > 0) {
    throw new TypeError(
      "Cannot use timing() with options: write except(condition, timing()) to turn it off, " +
        'and c.header("timing-allow-origin", origin) for other origins',
    );
  }
  return async (c, next) => {
    const startMs = callerClock.monotonic();
    const measured = new Timing();
    c.set("timing", measured);
    await next();
    measured.add("total", callerClock.monotonic() - startMs);
    c.header("server-timing", measured.toString(), "append");
  };
}

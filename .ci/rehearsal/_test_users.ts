// @ts-nocheck: tests need no type annotations
/** Users who write and read their notes, which have the same ids, and a guest who tries to read. */
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { signJwt } from "../../web/middleware/jwt.ts";

const NAMES = ["ada", "bob", "cy", "dee", "eve", "flo"];
const PAUSE_MS = 15;
/** The statuses that an outage may cause. nginx's 504 would mean a wait that we did not end. */
const OUTAGE_STATUSES = ["no response", 502, 503];

export class Users {
  /** The notes whose writes were acknowledged, as `owner|id|body`. */
  acknowledged = [];
  /** The statuses of requests that failed as an outage allows. */
  failures = [];
  /** The responses that nothing allows. */
  violations = [];
  #counts = NAMES.map(() => ({ answers: 0, rounds: 0 }));
  #isStopped = false;
  #port;
  #running;

  constructor(port, secret) {
    this.#port = port;
    this.#running = Promise.all(
      NAMES.map((name, at) => this.#work(name, this.#counts[at], secret)),
    );
  }

  /** Waits until each user has had so many more `answers`, or successful `rounds`. */
  async advance(counter, more) {
    const goals = this.#counts.map((counts) => counts[counter] + more);
    await until(
      `${more} more ${counter} for each user`,
      () =>
        this.violations.length > 0 ||
        this.#counts.every((counts, at) => counts[counter] >= goals[at]),
    );
  }

  async #work(name, counts, secret) {
    const claims = { sub: name, exp: Math.floor(Date.now() / 1_000) + 3_600 };
    const token = await signJwt(claims, { algorithm: "HS256", key: secret });
    const headers = { authorization: `Bearer ${token}` };

    // A write that fails is repeated.
    for (let id = 0; !this.#isStopped; counts.answers++) {
      await sleep(PAUSE_MS);
      const body = `${name}'s note ${id}`;
      if (!await this.#expect(id, { method: "PUT", headers, body }, 204, "")) continue;
      this.acknowledged.push(`${name}|${id}|${body}`);

      const oldId = id >> 1;
      const outcomes = await Promise.all([
        this.#expect(id, {}, 401, "Unauthorized"),
        this.#expect(id, { headers }, 200, body),
        this.#expect(oldId, { headers }, 200, `${name}'s note ${oldId}`),
      ]);
      if (outcomes.every(Boolean)) counts.rounds++;
      id++;
    }
  }

  async #expect(id, init, status, text) {
    // nginx closes idle connections at a reload, which would race with the next request.
    const headers = { ...init.headers, connection: "close" };
    const got = await fetch(`http://127.0.0.1:${this.#port}/notes/${id}`, { ...init, headers })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => ({ status: "no response" }));
    if (got.status === status && got.text === text) return true;

    if (OUTAGE_STATUSES.includes(got.status)) this.failures.push(got.status);
    else this.violations.push({ expected: { status, text }, got });
    return false;
  }

  async [Symbol.asyncDispose]() {
    this.#isStopped = true;
    await this.#running;
  }
}

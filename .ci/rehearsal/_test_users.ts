// @ts-nocheck: tests need no type annotations
/**
 * Users who write and read their notes and tickets, which have the same ids, and a guest who tries to
 * read. Each user is a tenant, and only a policy keeps their tickets apart.
 */
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { signJwt } from "../../web/middleware/jwt.ts";

const NAMES = ["ada", "bob", "cy", "dee", "eve", "flo"];
const PAUSE_MS = 15;
/** The statuses that an outage may cause. nginx's 504 would mean a wait that we did not end. */
const OUTAGE_STATUSES = ["no response", 502, 503];

const PATHS = { notes: "/notes", tickets: "/desk/tickets" };

const textOf = (name, id) => `${name}'s text ${id}`;

export class Users {
  /** The rows whose writes were acknowledged, as `owner|id|text`. */
  acknowledged = { notes: [], tickets: [] };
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
    const claims = { sub: name, tenant: name, exp: Math.floor(Date.now() / 1_000) + 3_600 };
    const token = await signJwt(claims, { algorithm: "HS256", key: secret });
    const headers = { authorization: `Bearer ${token}` };

    // A write that fails is repeated.
    for (let id = 0; !this.#isStopped; counts.answers++) {
      await sleep(PAUSE_MS);
      const tables = Object.keys(PATHS);
      const writes = await Promise.all(
        tables.map((table) => this.#write(table, name, id, headers)),
      );
      if (!writes.every(Boolean)) continue;

      const reads = await Promise.all([
        ...Object.values(PATHS).flatMap((path) => [
          this.#expect(`${path}/${id}`, {}, 401, "Unauthorized"),
          this.#expect(`${path}/${id}`, { headers }, 200, textOf(name, id)),
          this.#expect(`${path}/${id >> 1}`, { headers }, 200, textOf(name, id >> 1)),
        ]),
        this.#list(name, id, headers),
      ]);
      if (reads.every(Boolean)) counts.rounds++;
      id++;
    }
  }

  async #write(table, name, id, headers) {
    const body = textOf(name, id);
    const init = { method: "PUT", headers, body };
    const isWritten = await this.#expect(`${PATHS[table]}/${id}`, init, 204, "");
    if (isWritten) this.acknowledged[table].push(`${name}|${id}|${body}`);
    return isWritten;
  }

  /** Reads the view, which must have all of the tenant's tickets and no others. */
  #list(name, lastId, headers) {
    const summarize = (json) => {
      const tickets = JSON.parse(json);
      return `${tickets.length} of ${[...new Set(tickets.map(({ tenant }) => tenant))]}`;
    };
    return this.#expect(PATHS.tickets, { headers }, 200, `${lastId + 1} of ${name}`, summarize);
  }

  async #expect(path, init, status, text, summarize = (body) => body) {
    // nginx closes idle connections at a reload, which would race with the next request.
    const headers = { ...init.headers, connection: "close" };
    const got = await fetch(`http://127.0.0.1:${this.#port}${path}`, { ...init, headers })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => ({ status: "no response" }));
    if (got.status === status) got.text = summarize(got.text);
    if (got.status === status && got.text === text) return true;

    if (OUTAGE_STATUSES.includes(got.status)) this.failures.push(got.status);
    else this.violations.push({ path, expected: { status, text }, got });
    return false;
  }

  async [Symbol.asyncDispose]() {
    this.#isStopped = true;
    await this.#running;
  }
}

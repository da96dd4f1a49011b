// @ts-nocheck: tests need no type annotations
/**
 * Sends several users' requests over shared connections, and then each user's to a server of their
 * own. The results must be equal, and every callback must see its own user in an
 * `AsyncLocalStorage`. Then the server is shut down at a drawn moment: it must answer what it has
 * begun, and wait for every callback. The library is passed in, so that this also runs on a build or a release.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate, setTimeout } from "node:timers/promises";
import { Random } from "../../_internal/random.ts";
import { grpcFamily, rpcFamily } from "./_test_users_calls.ts";
import { httpFamily } from "./_test_users_http.ts";

/** The user without a login, for whom nothing is stored. */
const GUEST = "guest";
const USERS = ["ada", "bob", GUEST];
const FATES = ["ok", "ok", "ok", "ok", "fails", "aborted"];
const storage = new AsyncLocalStorage();

function gate() {
  let open;
  const opened = new Promise((resolve) => open = resolve);
  return { open, opened };
}

/** One request, as both its client and its handler know it. */
class Visit {
  #arrival = gate();
  #departure = gate();
  #controller = new AbortController();
  #report;
  #shutdown;
  /** The callbacks of this visit that have begun and not ended. */
  unfinished = 0;
  hasBegun = false;
  /** Whether its client waits for the result. */
  isPending = false;

  constructor(step, report, shutdown) {
    this.#shutdown = shutdown;
    Object.assign(this, step);
    this.isGuest = step.user === GUEST;
    this.signal = this.#controller.signal;
    this.#report = report;
  }

  /** Checks that the running code has this visit's user, or one of the others allowed. */
  see(place, allowed = [this.user]) {
    this.#shutdown?.tick();
    const seen = storage.getStore() ?? GUEST;
    this.#report(place, allowed.includes(seen) ? undefined : `${this.user} ran as ${seen}`);
    return seen;
  }

  /** For code that may also run outside of the login. */
  seeNoOther(place) {
    this.see(place, [this.user, GUEST]);
  }

  /** Counts a callback as running, until the result is disposed of. */
  running() {
    this.hasBegun = true;
    this.unfinished++;
    return { [Symbol.dispose]: () => void this.unfinished-- };
  }

  logIn(next) {
    this.see("the start", [GUEST]);
    if (this.isGuest) return next();
    if (!this.usesEnterWith) return storage.run(this.user, next);

    storage.enterWith(this.user);
    return next();
  }

  /** Lets other requests overtake this one, and meets its fate. */
  async work() {
    for (let turn = 0; turn < this.turns; turn++) await setImmediate();
    this.#arrival.open();
    if (this.fate === "aborted") await this.#departure.opened;
    // Long enough for a shutdown that does not wait to be over first.
    if (this.#shutdown?.finished) await setTimeout(this.turns * 3);
    if (this.fate === "fails") throw new Error(`No luck for ${this.user}`);
  }

  async send(rig) {
    const result = rig.send(this).catch((error) => {
      if (this.fate === "ok" && !this.#shutdown?.finished) {
        this.#report("the client", String(error));
      }
      return rig.hidesErrors ? "failed" : error.message;
    });
    if (this.fate !== "aborted") return await result;

    await Promise.race([this.#arrival.opened, result]);
    this.#controller.abort();
    await setImmediate();
    this.#departure.open();
    await result;
    return "aborted";
  }
}

/** A shutdown that begins when the callbacks have taken a number of steps. */
class Shutdown {
  #stepsLeft;
  /** Starts it, and returns its promise. */
  start;
  /** Set once it has begun. */
  finished;

  constructor(steps) {
    this.#stepsLeft = steps;
  }

  tick() {
    // As a signal does, it comes from outside of any user's request.
    if (this.#stepsLeft-- === 0) {
      this.finished = storage.exit(() => setImmediate().then(this.start));
    }
  }
}

function drawCase(seed, protocols) {
  const random = new Random(seed);
  const { family, protocol } = protocols[seed % protocols.length];
  const ways = random.shuffled(family.waysOf(protocol));
  const usesEnterWith = random.chance(0.4);

  const steps = Array.from({ length: random.between(8, 14) }, (_, id) => ({
    id,
    usesEnterWith,
    user: random.pick(USERS),
    // Users must meet on the same way, as they do on a constant.
    way: random.pick(random.chance(0.6) ? ways.slice(0, 2) : ways),
    fate: random.pick(FATES),
    method: random.pick(["GET", "GET", "POST", "POST", "HEAD"]),
    turns: random.below(3),
    lane: random.below(3),
  }));
  const layers = random.shuffled(family.layers).slice(0, random.below(14));
  const loginAt = random.below(layers.length + 1);
  return { family, protocol, steps, layers, loginAt, shutdownAt: random.below(2 * steps.length) };
}

/**
 * Runs the lanes at once, and the steps of each in turn. Returns the results by step. With a shutdown,
 * those are the results that it must not change.
 */
async function play(drawn, steps, report, shutdown) {
  const visits = new Map(steps.map((step) => [step.id, new Visit(step, report, shutdown)]));
  const asUser = (user, work) => storage.run(user, work);
  const rig = await drawn.family.start(drawn, (id) => visits.get(Number(id)), asUser);
  const results = new Map();
  if (shutdown !== undefined) {
    shutdown.start = async () => {
      const isOnItsWay = (visit) => visit.isPending && !visit.hasBegun;
      while (rig.mustNotDialLate && [...visits.values()].some(isOnItsWay)) await setTimeout(1);
      await rig.shutDown();
      const ways = [...visits.values()].filter(({ unfinished }) => unfinished > 0).map(({ way }) =>
        way
      );
      report("a shutdown", ways.length > 0 && `it did not wait for ${ways}`);
    };
  }

  try {
    await Promise.all([...new Set(steps.map(({ lane }) => lane))].map(async (lane) => {
      for (const visit of visits.values()) {
        // The port is free by now, so it may be another program's.
        if (visit.lane !== lane || shutdown?.finished) continue;

        visit.isPending = true;
        const result = JSON.stringify(await visit.send(rig));
        visit.isPending = false;

        const isExcused = shutdown?.finished && (!visit.hasBegun || rig.mayBeCut(visit));
        if (!isExcused) results.set(visit.id, result);
      }
    }));
    await shutdown?.finished;
  } finally {
    await rig.close();
  }
  return results;
}

/**
 * Runs `count` cases. Returns their failures, and the protocols, middleware, ways of responding and
 * callbacks that no case has reached.
 */
export async function checkUsers(library, firstSeed, count) {
  const families = [httpFamily(library), rpcFamily(library), grpcFamily(library)];
  const protocols = families.flatMap((family) =>
    family.protocols.map((protocol) => ({ family, protocol }))
  );
  const missed = new Set(
    protocols.flatMap((
      { family, protocol },
    ) => [protocol, ...family.layers, ...family.waysOf(protocol), ...family.callbacks]),
  );
  const failures = new Set();

  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const drawn = drawCase(seed, protocols);
    const report = (place, problem) => {
      missed.delete(place);
      if (problem) failures.add(`seed ${seed}, ${drawn.protocol}, ${place}: ${problem}`);
    };
    for (const name of [drawn.protocol, ...drawn.layers]) report(name);

    const together = await play(drawn, drawn.steps, report);
    const interrupted = drawn.family.canShutDown?.(drawn.protocol)
      ? await play(drawn, drawn.steps, report, new Shutdown(drawn.shutdownAt))
      : [];
    for (const [id, result] of interrupted) {
      if (result === together.get(id)) continue;
      report("a shutdown", `${drawn.steps[id].way} gave ${result}, not ${together.get(id)}`);
    }

    for (const user of USERS) {
      const steps = drawn.steps.filter((step) => step.user === user && step.fate !== "aborted");
      const alone = await play(drawn, steps.map((step) => ({ ...step, lane: 0 })), report);
      for (const { id, way } of steps) {
        if (together.get(id) === alone.get(id)) continue;
        report(way, `${user} got ${together.get(id)}, but alone ${alone.get(id)}`);
      }
    }
  }
  return { failures: [...failures], missed: [...missed] };
}

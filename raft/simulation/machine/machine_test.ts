// @ts-nocheck: tests need no type annotations
import {
  assert,
  assertEquals,
  assertGreater,
  assertMatch,
  assertNotEquals,
  assertRejects,
  assertStrictEquals,
} from "@std/assert";
import { rounds } from "../../../_internal/testing/depth.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { RaftError } from "../../errors.ts";
import { FAULT_KINDS, simulate, SimulationError } from "../mod.ts";

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const decode = (data: Uint8Array) => JSON.parse(new TextDecoder().decode(data));

/** Names that are taken and given back. It is correct, and each faulty machine changes one thing. */
class Names {
  owners = new Map();
  taken = 0;
  apply(entries) {
    return entries.map(({ data }) => this.run(decode(data)));
  }
  run({ name, owner }) {
    if (owner === null) return this.owners.delete(name);
    if (this.owners.has(name)) return false;
    this.owners.set(name, owner);
    return ++this.taken;
  }
  snapshot() {
    return encode([[...this.owners], this.taken]);
  }
  restore(data) {
    const [owners, taken] = decode(data);
    this.owners = new Map(owners);
    this.taken = taken;
  }
}

const command = (random, number) =>
  encode({ name: random.below(12), owner: random.chance(0.4) ? null : number });
const SMALL = { command, operations: 80, faults: 4 };

function failureOf(Machine, options = {}) {
  const run = () => simulate({ seed: 1, ...SMALL, stateMachine: () => new Machine(), ...options });
  return assertRejects(run, SimulationError);
}

/** A machine whose `run()` also returns a value from outside the log. */
const reading = (read) =>
  class extends Names {
    run(command) {
      return [super.run(command), read()];
    }
  };

const AFTER_RESTORE =
  /^snapshot\(\) and restore\(\) left something out at entry \d+, or the state machine is not deterministic: /;
const NOT_DETERMINISTIC = /^The state machine is not deterministic: at entry \d+ on (a )?member/;
const NOT_RESTORED = /^snapshot\(\) and restore\(\) do not bring back the state: /;
let shared = 0;

const FAULTY = [
  ["Math.random()", reading(() => Math.random()), NOT_DETERMINISTIC],
  ["Date.now() in seconds", reading(() => Math.floor(Date.now() / 1_000)), NOT_DETERMINISTIC],
  ["today's date", reading(() => new Date().toISOString().slice(0, 10)), NOT_DETERMINISTIC],
  ...[1999, 2028, 2100].map((year) => [
    `a comparison of the time with ${year}`,
    reading(() => Date.now() > Date.UTC(year, 0, 1)),
    NOT_DETERMINISTIC,
  ]),
  ...("Temporal" in globalThis ? ["plainDateISO", "zonedDateTimeISO"] : []).map((name) => [
    `Temporal.Now.${name}()`,
    reading(() => Temporal.Now[name]().year > 2028),
    NOT_DETERMINISTIC,
  ]),
  ["performance.now()", reading(() => performance.now()), NOT_DETERMINISTIC],
  ["crypto.randomUUID()", reading(() => crypto.randomUUID()), NOT_DETERMINISTIC],
  ["a variable of its module", reading(() => shared++), NOT_DETERMINISTIC],
  [
    "a time that only its state shows",
    class extends Names {
      run(command) {
        this.changedMs = Date.now();
        return super.run(command);
      }
    },
    /not deterministic: .* machine\.changedMs is \d+, but should be \d+$/,
  ],
  [
    "the size of a batch",
    class extends Names {
      apply(entries) {
        return super.apply(entries).map((result) => [result, entries.length]);
      }
    },
    /not deterministic: .* the result\[1\] is \d+, but should be 1$/,
  ],
  [
    "a restore() that forgets a field",
    class extends Names {
      restore(data) {
        this.owners = new Map(decode(data)[0]);
      }
    },
    /do not bring back the state: .* machine\.taken is \d+, but should be \d+$/,
  ],
  [
    "a restore() that forgets a private field",
    class extends Names {
      #calls = 0;
      run(command) {
        this.#calls++;
        return super.run(command);
      }
      snapshot() {
        return encode([[...this.owners], this.taken, this.#calls]);
      }
    },
    /do not bring back the state: .* snapshot\(\) is /,
  ],
  [
    "a private field that is in no snapshot",
    class extends Names {
      #calls = 0;
      run(command) {
        return [super.run(command), ++this.#calls];
      }
    },
    /left something out at entry \d+, .* the result\[1\] is /,
  ],
  [
    "a restore() that keeps older state",
    class extends Names {
      restore(data) {
        const before = this.owners;
        super.restore(data);
        for (const [name, owner] of before) {
          if (!this.owners.has(name)) this.owners.set(name, owner);
        }
      }
    },
    NOT_RESTORED,
  ],
  [
    "a Map that JSON turns into an object with text keys",
    class extends Names {
      snapshot() {
        return encode([Object.fromEntries(this.owners), this.taken]);
      }
      restore(data) {
        const [owners, taken] = decode(data);
        Object.assign(this, { owners: new Map(Object.entries(owners)), taken });
      }
    },
    /do not bring back the state: .* machine\.owners\.get\(\d+\) is missing/,
  ],
  [
    "a snapshot() that returns a function, and does not copy first",
    class extends Names {
      snapshot() {
        return () => Promise.resolve().then(() => super.snapshot());
      }
    },
    /snapshot\(\)/,
  ],
  [
    "too few results",
    class extends Names {
      apply(entries) {
        return super.apply(entries).slice(0, 1);
      }
    },
    /^apply\(\) must return an array with a result for each entry/,
  ],
  [
    "an asynchronous apply()",
    class extends Names {
      apply(entries) {
        return Promise.resolve(super.apply(entries));
      }
    },
    /^apply\(\) returned a promise/,
  ],
  [
    "an apply() that changes its entries",
    class extends Names {
      apply(entries) {
        const results = super.apply(entries);
        entries[0].data.fill(0);
        return results;
      }
    },
    /^apply\(\) changed an entry's data/,
  ],
  [
    "a snapshot() that returns text",
    class extends Names {
      snapshot() {
        return "{}";
      }
    },
    /^snapshot\(\) must return a Uint8Array/,
  ],
  [
    "a snapshot() that rejects",
    class extends Names {
      snapshot() {
        return Promise.reject(new Error("No room"));
      }
    },
    /^snapshot\(\) threw at entry \d+: No room$/,
  ],
  [
    "a missing restore()",
    class extends Names {
      restore = undefined;
    },
    /^stateMachine\(\) must return an object with/,
  ],
];

for (const [fault, Machine, expected] of FAULTY) {
  Deno.test(`simulate() finds ${fault} in a state machine (seeded)`, async () => {
    for (const seed of drawSeeds(2, { first: 0 })) {
      const error = await failureOf(Machine, { seed });
      assertEquals(error.seed, seed);
      // Which member first meets a fault depends on the seed. CI's seeds have no restored one.
      const isRestored = expected === NOT_DETERMINISTIC && !IS_SHORT_FORM &&
        AFTER_RESTORE.test(error.violation);
      if (!isRestored) assertMatch(error.violation, expected, `seed ${seed}: ${error.violation}`);
    }
  });
}

Deno.test("simulate() names both causes of a difference that a restored member shows first", async () => {
  const [, Machine] = FAULTY.find(([fault]) => fault === "today's date");
  assertMatch((await failureOf(Machine, { seed: 202_730_147 })).violation, AFTER_RESTORE);
});

Deno.test("simulate() passes a correct state machine, and restores its snapshots (seeded)", async () => {
  for (const seed of drawSeeds(rounds(3), { first: 0 })) {
    const { machine, history } = await simulate({ seed, command, stateMachine: () => new Names() });
    assertGreater(history.length, 20, `seed ${seed}`);

    const model = new Names();
    const results = model.apply(history.map(({ command }) => ({ data: command })));
    assertEquals(history.map(({ result }) => result), results);
    assertEquals(machine, model);
  }

  const options = { seed: 1, command, stateMachine: () => new Names(), kinds: ["blackout"] };
  assertGreater((await simulate(options)).restores, 0);
});

Deno.test("simulate() runs a state machine under each kind of fault", async () => {
  for (const kind of FAULT_KINDS) {
    const options = { seed: 5, command, operations: 30, faults: 2, kinds: [kind] };
    const { history } = await simulate({ ...options, stateMachine: () => new Names() });
    assertGreater(history.length, 0, kind);
  }
});

Deno.test("simulate() accepts an asynchronous snapshot() that reads its state late", async () => {
  class Late extends Names {
    async snapshot() {
      await Promise.resolve();
      return super.snapshot();
    }
  }
  const options = { seed: 3, command, kinds: ["kill", "partition"] };
  assertGreater((await simulate({ ...options, stateMachine: () => new Late() })).restores, 0);
});

Deno.test("simulate() repeats a run with an asynchronous snapshot(), however long that takes", async () => {
  const run = async (seed, turns) => {
    class Slow extends Names {
      async snapshot() {
        const data = super.snapshot();
        for (let turn = 0; turn < turns; turn++) await Promise.resolve();
        return data;
      }
    }
    const options = { seed, command, kinds: ["kill", "partition"], stateMachine: () => new Slow() };
    const { hash, history, restores } = await simulate(options);
    return { hash, history, restores };
  };
  const first = await run(3, 1);
  assertGreater(first.restores, 0);
  assertEquals(await run(3, 20), first);
  assertNotEquals((await run(4, 1)).hash, first.hash);
});

Deno.test("a failure replays from its seed, also if the machine reads the clock or Math.random()", async () => {
  const [RealDate, { random }] = [Date, Math];
  const Machine = reading(() => Math.random() < 0.02 ? Date.now() : 0);
  const { message } = await failureOf(Machine, { seed: 8 });
  assertMatch(message, /^The simulation with seed 8 failed\. /);
  assertEquals((await failureOf(Machine, { seed: 8 })).message, message);

  assertStrictEquals(Date, RealDate);
  assertStrictEquals(Math.random, random);
  assert(!Object.hasOwn(performance, "now"));
});

Deno.test("simulate() checks the invariant, which sees the commands so far", async () => {
  const counts = (machine, history) =>
    machine.taken === history.filter(({ result }) => typeof result === "number").length;
  await simulate({ seed: 2, ...SMALL, stateMachine: () => new Names(), invariant: counts });

  const returned = await failureOf(Names, { invariant: ({ taken }) => taken < 5 });
  assertMatch(returned.violation, /^The invariant is false at entry \d+$/);

  const cause = new Error("Too many");
  const thrown = await failureOf(Names, {
    invariant({ taken }) {
      if (taken >= 5) throw cause;
    },
  });
  assertStrictEquals(thrown.cause, cause);

  const late = await failureOf(Names, { invariant: () => Promise.resolve(false) });
  assertMatch(late.violation, /must be synchronous/);
});

Deno.test("the option state leaves out what may differ between members", async () => {
  class Counting extends Names {
    batches = 0;
    apply(entries) {
      this.batches++;
      return super.apply(entries);
    }
  }
  assertMatch((await failureOf(Counting)).violation, /machine\.batches/);

  const state = ({ owners, taken }) => ({ owners, taken });
  await simulate({ seed: 1, ...SMALL, stateMachine: () => new Counting(), state });
});

Deno.test("simulate() tells a state machine of each change of members", async () => {
  class Voters extends Names {
    voters = 0;
    changeMembership(_change, { confState }) {
      this.voters = confState.voters.length;
    }
  }
  assertMatch((await failureOf(Voters)).violation, /machine\.voters is 0, but should be \d/);
});

Deno.test("simulate() refuses a shared machine, a command that is not bytes, and missing options", async () => {
  const machine = new Names();
  const sharing = await failureOf(Names, { stateMachine: () => machine });
  assertMatch(sharing.violation, /a new object each time/);
  assertMatch((await failureOf(Names, { command: () => "sell" })).violation, /Uint8Array/);

  await assertRejects(() => simulate({ seed: 1, command }), RaftError, "stateMachine");
  await assertRejects(() => simulate({ seed: 1, command, stateMachine: machine }), RaftError);
});

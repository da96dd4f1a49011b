/** Checks the generator of guards: it reaches the catalogs' columns, and finds the faults of 0.5.0. */
import { assert, assertEquals } from "@std/assert";
import { setting } from "../../../_internal/testing/settings.ts";
import * as orm from "../../mod.ts";
import { postgresTest } from "../../postgres/_test_cluster.ts";
import { loadRelease, Rig } from "./_test_rig.ts";
import { type Case, drawCase, type Origin } from "./_test_draw.ts";
import { type Guard, GUARDS } from "./_test_guards.ts";

/** The columns that no guard varies, by the reason. */
const CONSTANT: Readonly<Record<string, readonly string[]>> = {
  "Models have no partitions, inheritance, typed or foreign tables, or domains": [
    ...["relispartition", "relpartbound", "relhassubclass", "reloftype"],
    ...["attislocal", "attinhcount", "attfdwoptions", "tgparentid"],
    ...["conislocal", "coninhcount", "conparentid", "contypid"],
  ],
  "Only the server sets them": [
    ...["relisshared", "relrewrite", "attcacheoff", "attisdropped", "attndims"],
    ...["indislive", "indisready", "indisvalid"],
  ],
};

/** Some guards hide the values of others. */
const SELECTIONS: readonly ((guard: Guard) => boolean)[] = [
  () => true,
  ({ rewrites }) => rewrites === undefined,
  ({ needs, needsSuperuser }) => needs === undefined && !needsSuperuser,
];
const MAX_VARIANTS = 3;

postgresTest("The guards give each column of the catalogs more than one value", async () => {
  await using rig = await Rig.open(orm);
  const values = new Map<string, Set<string>>();

  for (const isChosen of SELECTIONS) {
    for (let variant = 0; variant < MAX_VARIANTS; variant++) {
      const guards = GUARDS.filter(isChosen).map((guard) => {
        const variants = [guard.sql].flat();
        return { guard, origin: "hand" as const, sql: variants[variant % variants.length]! };
      });

      const isOwner = guards.every(({ guard }) => !guard.needsSuperuser);
      for (
        const [key, value] of await rig.readTwin({ way: "migrate", isOwner, guards, changes: [] })
      ) {
        const column = key.slice(key.indexOf(".") + 1, key.indexOf(" "));
        values.set(column, (values.get(column) ?? new Set<string>()).add(value));
      }
    }
  }

  const excused = Object.values(CONSTANT).flat();
  const constant = [...values].filter(([, seen]) => seen.size === 1).map(([column]) => column);
  assertEquals(constant.filter((column) => !excused.includes(column)), []);
});

/** A fault of 0.5.0, with the guard that a case needs to show it. */
interface Fault {
  readonly guard: string;
  readonly origin: Origin;
  /** The change that the case must have. */
  readonly change: string;
  readonly lines: readonly RegExp[];
}

const WIDEN = "widen tickets.tenant";

const FAULTS: Readonly<Record<string, Fault>> = {
  "any migration takes security_invoker off a view, which then shows another tenant's rows": {
    guard: "security_invoker",
    origin: "migration",
    change: "add a table",
    lines: [
      /^up: pg_class.reloptions of view all_tickets is \[\], not .*security_invoker/,
      /^up: rows of all_tickets for red as guards_app is .*"blue".*, not (?!.*"blue")/,
    ],
  },
  "so does a push": {
    guard: "security_invoker",
    origin: "migration",
    change: "add an index",
    lines: [/^push: pg_class.reloptions of view all_tickets is \[\], not .*security_invoker/],
  },
  "a policy returns with its old text": {
    guard: "corrected policy",
    origin: "hand",
    change: WIDEN,
    lines: [/^up: pg_policy.polqual of policy own_rows/, /^up: rows of tickets for red/],
  },
  "a view loses an option that only the database had": {
    guard: "security_invoker",
    origin: "hand",
    change: WIDEN,
    lines: [/^up: pg_class.reloptions of view all_tickets/],
  },
  "a view's column loses its default": {
    guard: "default of a view's column",
    origin: "migration",
    change: WIDEN,
    lines: [/^up: pg_attrdef of column tenant of view all_tickets is missing/],
  },
  "a trigger becomes an ordinary one": {
    guard: "state of a trigger",
    origin: "migration",
    change: WIDEN,
    lines: [/^up: pg_trigger.tgenabled of trigger watch on table tickets is "O"/],
  },
  "a generated column loses its grant": {
    guard: "grant on columns",
    origin: "migration",
    change: WIDEN,
    lines: [/^up: pg_attribute.attacl of column low of table tickets is \[\]/],
  },
  "a policy loses its comment": {
    guard: "comment on a policy",
    origin: "migration",
    change: WIDEN,
    lines: [/^up: pg_description of policy own_rows on table tickets is missing/],
  },
  "generate fails for another table's policy": {
    guard: "policy that reads another table",
    origin: "migration",
    change: "widen members.tenant",
    lines: [/^generate: cannot alter type of a column used in a policy definition/],
  },
};

const SEEDS = 10_000;
/** Most cases have several faults on 0.5.0, and the first hides the others. So small cases go first. */
function drawCases(): Case[] {
  return Array.from({ length: SEEDS }, (_, at) => drawCase(at + 1, { hasGuardsInModels: false }))
    .sort((a, b) => a.guards.length - b.guards.length);
}

function suits({ guard, origin, change, lines }: Fault, { way, guards, changes }: Case): boolean {
  return guards.some((placed) => placed.guard.name === guard && placed.origin === origin) &&
    changes.some(({ name }) => name === change) &&
    (way === "push") === lines[0]!.source.startsWith("^push");
}

async function finds(rig: Rig, cases: readonly Case[], fault: Fault): Promise<boolean> {
  for (const drawn of cases.filter((each) => suits(fault, each))) {
    const { faults } = await rig.run(drawn);
    if (fault.lines.every((line) => faults.some((found) => line.test(found)))) return true;
  }
  return false;
}

const release = setting("GROUNDWORK_V0_5_0");
const title = "The generator of guards finds the faults of 0.5.0";

if (release === undefined) Deno.test.ignore(`${title} (needs GROUNDWORK_V0_5_0)`, () => {});
else {
  postgresTest(title, async (test) => {
    await using rig = await Rig.open(await loadRelease(release));
    const cases = drawCases();
    for (const [name, fault] of Object.entries(FAULTS)) {
      await test.step(name, async () => assert(await finds(rig, cases, fault)));
    }
  });
}

/** Checks that the generator of guards reaches the catalogs' columns. */
import { assertEquals } from "@std/assert";
import * as orm from "../../mod.ts";
import { postgresTest } from "../../postgres/_test_cluster.ts";
import { Rig } from "./_test_rig.ts";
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

/**
 * The simulator with two cores: at each start, a member draws whether it runs this one or that of
 * a release, whose checkout a variable names.
 */
import { assertEquals, assertGreater } from "@std/assert";
import { toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { RaftError } from "../errors.ts";
import { importMutant, SOURCES } from "../testdata/plant_bug.ts";
import { FAULT_KINDS } from "./simulate.ts";

const RELEASES = [
  { variable: "GROUNDWORK_V0_5_0", marks: "(seeded)", kinds: FAULT_KINDS },
  { variable: "GROUNDWORK_V0_4_0", marks: "(seeded) (soak)", kinds: FAULT_KINDS },
  {
    variable: "GROUNDWORK_V0_1_0",
    marks: "(seeded) (soak)",
    // That core trusts the commit index that a power cut leaves, and fails this fault even alone.
    kinds: FAULT_KINDS.filter((kind) => kind !== "membership_power"),
  },
];

for (const { variable, marks, kinds } of RELEASES) {
  const checkout = setting(variable);
  const name = `simulate() finds no violation beside the core of ${variable} ${marks}`;

  ifAllowed.test(name, { ignore: checkout === undefined }, async () => {
    using folder = temporaryFolder();
    const released = toFileUrl(`${Deno.realPathSync(checkout!)}/raft/mod.ts`);
    const eitherCore = {
      name: "either core",
      file: "replica/replica.ts",
      from: 'import { type CoreOptions, type CoreStatus, RaftCore } from "../core.ts";',
      to: `import { RaftCore as Released } from "${released}";
        import { RaftCore as Current } from "${new URL("core.ts", SOURCES)}";
        function RaftCore(options) {
          return options.random(2) === 0 ? new Released(options) : new Current(options);
        }`,
    };
    const { simulate } = await importMutant("simulation/simulate.ts", eitherCore, folder.path);

    // The replica must recognize the errors of both cores.
    Object.defineProperty(RaftError, Symbol.hasInstance, {
      value: (error: unknown) => error instanceof Error && error.name === "RaftError",
      configurable: true,
    });
    try {
      for (const seed of drawSeeds(6, { first: 0 })) {
        const { violation, history } = simulate({ seed, kinds });
        assertEquals(violation, undefined, `seed ${seed}`);
        if (IS_SHORT_FORM) assertGreater(history.length, 50);
      }
    } finally {
      Reflect.deleteProperty(RaftError, Symbol.hasInstance);
    }
  });
}

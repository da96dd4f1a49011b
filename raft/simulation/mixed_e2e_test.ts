/**
 * The simulator with two cores: at each start, a member draws whether it runs this one or that of
 * the latest release. `GROUNDWORK_V0_1_0` names a checkout of that release.
 */
import { assertEquals } from "@std/assert";
import { toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { RaftError } from "../errors.ts";
import { importMutant, SOURCES } from "../testdata/plant_bug.ts";
import { FAULT_KINDS } from "./simulate.ts";

const LATEST = setting("GROUNDWORK_V0_1_0");
const SEEDS = IS_SOAK ? 1000 : 6;
/** The released core trusts the commit index that a power cut leaves, and so fails this fault even alone. */
const KINDS = FAULT_KINDS.filter((kind) => kind !== "membership_power");

ifAllowed.test(
  `simulate() finds no violation in ${SEEDS} runs beside the core of GROUNDWORK_V0_1_0`,
  { ignore: LATEST === undefined },
  async () => {
    using folder = temporaryFolder();
    const released = toFileUrl(`${Deno.realPathSync(LATEST!)}/raft/mod.ts`);
    const eitherCore = {
      name: "either core",
      file: "_replica.ts",
      from: 'import { type CoreOptions, type CoreStatus, RaftCore } from "./core.ts";',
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
      for (let seed = 0; seed < SEEDS; seed++) {
        assertEquals(simulate({ seed, kinds: KINDS }).violation, undefined, `seed ${seed}`);
      }
    } finally {
      Reflect.deleteProperty(RaftError, Symbol.hasInstance);
    }
  },
);

import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { SUITES } from "../../_internal/testing/suites.ts";
import { goTop, HAS_GO, NEEDS_GO } from "./_test_go.ts";
import { analyze, type PerfAnnotation, readProfile, writeProfile } from "./mod.ts";

function filesOf(suite: string): string[] {
  try {
    return [...Deno.readDirSync(`${SUITES}/${suite}`)].filter((entry) => entry.isFile)
      .map(({ name }) => name);
  } catch {
    return [];
  }
}

for (const name of filesOf("pprof")) {
  Deno.test(`pprof's ${name} has Go's totals, also rewritten${NEEDS_GO}`, {
    ignore: !HAS_GO,
  }, async () => {
    using folder = temporaryFolder();
    const path = `${SUITES}/pprof/${name}`;
    const profile = readProfile(Deno.readFileSync(path));
    Deno.writeFileSync(`${folder.path}/ours.pb.gz`, writeProfile(profile));
    for (const [index, { type }] of profile.sampleTypes.entries()) {
      const { total } = analyze(profile, { sampleType: type });
      for (const source of [path, `${folder.path}/ours.pb.gz`]) {
        assertEquals((await goTop(source, folder.path, `-sample_index=${index}`)).total, total);
      }
    }
  });
}

const VARIANTS: Record<string, PerfAnnotation[]> = {
  pid: ["pid"],
  tid: ["tid"],
  kernel: ["kernel"],
  jit: ["jit"],
  all: ["kernel", "jit"],
  addrs: ["address"],
};

for (const name of filesOf("flamegraph").filter((name) => name.endsWith(".txt"))) {
  for (const [variant, perf] of Object.entries(VARIANTS)) {
    Deno.test(`FlameGraph's ${name} collapses to its counts with --${variant}`, () => {
      const profile = readProfile(Deno.readFileSync(`${SUITES}/flamegraph/${name}`), { perf });
      const result = `${SUITES}/flamegraph/results/${name.slice(0, -4)}-collapsed-${variant}.txt`;
      assertEquals(
        new TextDecoder().decode(writeProfile(profile, { format: "collapsed" })),
        Deno.readTextFileSync(result),
      );
    });
  }
}

const CHROME = [65, 66, 69, 70, 116, 141].map((version) => `Chrome/${version}`);

for (
  const folder of [...CHROME, "node/10.11.0", "source-maps", "linux-perf", "pprof", "stackcollapse"]
) {
  for (const name of filesOf(`speedscope/${folder}`)) {
    Deno.test(`speedscope's ${folder}/${name} is read, and keeps its total when rewritten`, () => {
      const profile = readProfile(Deno.readFileSync(`${SUITES}/speedscope/${folder}/${name}`));
      const { total } = analyze(profile);
      assert(total > 0);
      assertEquals(analyze(readProfile(writeProfile(profile))).total, total);
    });
  }
}

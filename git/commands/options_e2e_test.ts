// @ts-nocheck: tests need no type annotations
/**
 * Tries each option of Git's manual pages in the scenes of its command. An option is ignored if it
 * changes Git's output, exit code or files, and changes nothing of ours.
 */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { sleep } from "../../_internal/time.ts";
import { IN_MEMORY, ourCall, Player, realCall } from "../tests/_test_player.ts";
import type { GitCall } from "../tests/_test_shell.ts";
import { HAVE_GIT } from "../tests/_test_support.ts";
import { COMMANDS } from "./_table.ts";
import { hasManual, type ManualOption, manualOptions } from "./_test_manual.ts";
import { type Scene, SCENES } from "./_test_option_scenes.ts";

/** `unseen`: no scene shows an effect in either program. `_table_test.ts` checks that it is read. */
type Verdict =
  | "takes effect"
  | "refused"
  | "warned of"
  | "fails as in Git"
  | "unseen"
  | `ignored in: ${string}`;
type Programs = readonly [ours: Program, git: Program];
type Place = [scene: Scene, line: string];

const IS_POSSIBLE = HAVE_GIT && hasManual("log");
const NEEDS = IS_POSSIBLE ? "" : " (needs git and its manual pages)";
const COMMAND = /git (?<command>[a-z-]+)[^|;]*\{\}/;
const FAILURE = /^\(exit\) .*\b(12[89]|255)$/m;
/** Keeps every option inside the test's folder, and away from programs that would stay running. */
const CONFINEMENT = {
  GIT_CONFIG_SYSTEM: "/dev/null/none",
  GIT_CONFIG_COUNT: "2",
  GIT_CONFIG_KEY_0: "gpg.program",
  GIT_CONFIG_VALUE_0: "false",
  GIT_CONFIG_KEY_1: "gc.autoDetach",
  GIT_CONFIG_VALUE_1: "false",
};

/** The differences that `judge()` takes for an ignored option, each with its reason. */
const KNOWN = {
  "ignored in: git filter-branch -d 'a' --msg-filter 'tr a-z A-Z' v1..main >/dev/null":
    "we always work in a temporary folder, and Git refuses one that exists",
  "ignored in: git update-index --split-index a": "only the speed of writing the index differs",
  "ignored in: git rebase --apply side":
    "we make the same commits, with the other backend's reflog",
};

/** The masked answer to a line, and its errors in full. */
interface Run {
  readonly answer: string;
  readonly errors: string;
}

/** One of the two programs. */
class Program {
  readonly #player: Player;
  readonly #plainRuns = new Map<string, Run>();
  #errors = "";

  constructor(call: typeof ourCall, parent?: string) {
    this.#player = new Player(async (request) => {
      const outcome = await call({ ...request, env: { ...request.env, ...CONFINEMENT } });
      this.#errors += outcome.err;
      return outcome;
    }, parent);
  }

  async run({ from, given }: Scene, line: string, option: string): Promise<Run> {
    await using session = this.#player.start();
    await session.run(`from ${from}`);
    if (given !== undefined) await session.run(`given ${given}`);

    this.#errors = "";
    const answer = await session.run(line.replace("{}", () => option));
    return { answer, errors: this.#errors };
  }

  /** The run of a line without an option. */
  async plainRun(scene: Scene, line: string): Promise<Run> {
    const key = `${scene.from}: ${line}`;
    if (!this.#plainRuns.has(key)) this.#plainRuns.set(key, await this.run(scene, line, ""));
    return this.#plainRuns.get(key)!;
  }
}

function programsWith(call: typeof ourCall): Programs {
  return [new Program(call, IN_MEMORY), new Program(realCall)];
}

/** Progress and hints are for people, and have their own wording here. */
function withoutErrors(answer: string): string {
  return answer.split("\n").filter((line) => !line.startsWith("(stderr)")).join("\n");
}

function placesOf(command: string): Place[] {
  return SCENES.flatMap((scene) =>
    scene.lines.filter((line) => COMMAND.exec(line)!.groups!.command === command)
      .map((line): Place => [scene, line])
  );
}

/** Tries one spelling in one line. `undefined` means that the line says nothing about it. */
async function trial(
  [ours, git]: Programs,
  [scene, line]: Place,
  spelling: string,
): Promise<Verdict | undefined> {
  const plain = await ours.plainRun(scene, line);
  const { answer, errors } = await ours.run(scene, line, spelling);
  assert(!errors.includes("unexpected failure"), `${line} ${spelling}: ${errors}`);
  if (errors !== plain.errors && errors.includes("is not supported")) return "refused";
  const fails = FAILURE.test(answer);
  if (!fails && answer !== plain.answer) return "takes effect";

  // Where Git fails too, the value or the line may be wrong, and another may fit.
  const theirs = (await git.run(scene, line, spelling)).answer;
  if (fails && errors !== plain.errors) return FAILURE.test(theirs) ? "fails as in Git" : "refused";
  if (FAILURE.test(theirs)) return undefined;

  const others = [(await git.plainRun(scene, line)).answer, answer].map(withoutErrors);
  return others.includes(withoutErrors(theirs))
    ? undefined
    : `ignored in: ${line.replace("{}", spelling)}`;
}

async function judge(programs: Programs, { command, spellings }: ManualOption): Promise<Verdict> {
  const open: (Verdict | undefined)[] = [];
  for (const place of placesOf(command)) {
    for (const spelling of spellings) {
      const verdict = await trial(programs, place, spelling);
      if (verdict !== undefined && verdict !== "fails as in Git") return verdict;
      open.push(verdict);
    }
  }
  return open.includes(undefined) ? "unseen" : "fails as in Git";
}

/** Fails if an option is ignored, and returns how often each other verdict occurs. */
async function judgeAll(options: ManualOption[]): Promise<Record<string, number>> {
  const programs = programsWith(ourCall);
  const counts: Record<string, number> = {};
  const ignored: string[] = [];
  for (const option of options) {
    const verdict = await judge(programs, option);
    if (verdict.startsWith("ignored") && !(verdict in KNOWN)) ignored.push(verdict);
    else counts[verdict] = (counts[verdict] ?? 0) + 1;
  }
  assertEquals(ignored, []);
  return counts;
}

ifAllowed.test({
  name: `each option in Git's manual takes effect, or is refused${NEEDS}`,
  ignore: !IS_POSSIBLE,
  async fn() {
    const all = Object.keys(COMMANDS).filter(hasManual).flatMap(manualOptions);
    const commands = new Set(all.map(({ command }) => command));
    assertEquals([...commands].filter((command) => placesOf(command).length === 0), []);

    const draw = randomIntegers(1);
    const counts = await judgeAll(Array.from({ length: 25 }, () => all[draw(all.length)]!));
    assertGreater(counts["takes effect"] ?? 0, 2, JSON.stringify(counts));
  },
});

for (const command of IS_SOAK && IS_POSSIBLE ? Object.keys(COMMANDS).filter(hasManual) : []) {
  ifAllowed.test(`no option of \`git ${command}\` is ignored (soak)`, async () => {
    console.log(await judgeAll(manualOptions(command)));
  });
}

ifAllowed.test({
  name: `the test of options finds one that is dropped${NEEDS}`,
  ignore: !IS_POSSIBLE,
  async fn() {
    const dropping = (call: GitCall) =>
      ourCall({ ...call, args: call.args.filter((word) => word !== "--cached") });
    const option = manualOptions("rm").find(({ name }) => name === "--cached")!;
    assertEquals(
      await judge(programsWith(dropping), option),
      "ignored in: git rm --cached d/c",
    );
  },
});

ifAllowed.test("each line gives one answer, so that only an option can change it (soak)", async () => {
  const ours = new Program(ourCall, IN_MEMORY);
  const places = Object.keys(COMMANDS).flatMap(placesOf);
  for (const [scene, line] of places) await ours.plainRun(scene, line);
  // A time in an answer counts whole seconds.
  await sleep(1000);

  const unsteady: string[] = [];
  for (const [scene, line] of places) {
    const [first, second] = [await ours.plainRun(scene, line), await ours.run(scene, line, "")];
    if (first.answer !== second.answer) unsteady.push(line);
  }
  assertEquals(unsteady, []);
});

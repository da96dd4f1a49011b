/**
 * Finds the narrowest flags under which the main example of each page of a release runs on that
 * release, and writes them to `VERSION.json` beside this file. The argument is the version, such as
 * `0.5.0`, and `.ci/releases` gives the variable that leads to its source.
 */
import { join } from "@std/path";
import { type Release, releaseOf } from "../programs/releases.ts";
import { mainExample, type Outcome, runExample } from "./_example.ts";

const KINDS = ["ffi", "run", "sys", "env", "write", "read", "net"];
const MANUAL = ["docs", "docs/guides", "docs/libraries", "docs/services", "docs/tools"];

/** Deno's audit leaves out some requests, such as those of `import()`. */
const UNAUDITED: Readonly<Record<string, readonly string[]>> = {
  net: ["127.0.0.1"],
  read: ["$SOURCE"],
};

/** What is granted of each kind: a list, which may be empty, or everything. */
type Grants = Record<string, readonly string[] | "all">;

function flagsOf(grants: Grants): string[] {
  return KINDS.toReversed().flatMap((kind) => {
    const granted = grants[kind]!;
    if (granted === "all") return [`--allow-${kind}`];
    return granted.length > 0 ? [`--allow-${kind}=${granted.join(",")}`] : [];
  });
}

/** Returns the host of an address, which for `fetch()` is a whole URL. */
function hostOf(address: string): string {
  return address.includes("://") ? new URL(address).hostname : address.replace(/:\d+$/, "");
}

/** The values that a run has asked for. Ports and processes differ from run to run, and are left out. */
function requested({ requests }: Outcome, kind: string): string[] {
  const values = requests.filter(({ permission }) => permission === kind)
    .flatMap(({ value }) => value ?? [])
    .filter((value) => !value.startsWith("/proc"))
    .map((value) => kind === "net" ? hostOf(value) : value);
  return [...new Set([...values, ...UNAUDITED[kind] ?? []])].sort();
}

async function narrowestFlags(release: Release, source: string): Promise<string[]> {
  if ((await runExample(release, source, [])).success) return [];

  const unrestricted = await runExample(release, source, ["-A"]);
  if (!unrestricted.success) throw new Error(`The example fails:\n${unrestricted.output}`);

  let grants: Grants = Object.fromEntries(KINDS.map((kind) => [kind, "all"]));
  const narrowTo = async (changes: Grants): Promise<boolean> => {
    const { success } = await runExample(release, source, flagsOf({ ...grants, ...changes }));
    if (success) grants = { ...grants, ...changes };
    return success;
  };

  const unused = KINDS.filter((kind) => requested(unrestricted, kind).length === 0);
  const lacksUnused = await narrowTo(Object.fromEntries(unused.map((kind) => [kind, []])));
  if (!lacksUnused && !await narrowTo({})) return ["-A"];

  for (const kind of KINDS.filter((kind) => grants[kind] === "all")) {
    const values = requested(unrestricted, kind);
    if (await narrowTo({ [kind]: [] })) continue;
    if (values.length === 0 || !await narrowTo({ [kind]: values })) continue;

    for (const value of values) {
      const others = [...grants[kind]!].filter((other) => other !== value);
      if (others.length > 0) await narrowTo({ [kind]: others });
    }
  }
  return flagsOf(grants);
}

function listPages({ root }: Release): string[] {
  const pages = MANUAL.flatMap((folder) =>
    [...Deno.readDirSync(join(root, folder))].map(({ name }) => `${folder}/${name}`)
  );
  return ["README.md", ...pages.filter((page) => page.endsWith(".md")).sort()];
}

const release = releaseOf(Deno.args[0] ?? "");
if (release === undefined) {
  throw new Error("Pass a version whose source `.ci/releases` has unpacked");
}

const frozen: Record<string, string> = {};
for (const page of listPages(release)) {
  const source = mainExample(join(release.root, page));
  if (source === undefined) continue;

  frozen[page] = (await narrowestFlags(release, source)).join(" ");
  console.log(`${page}: ${frozen[page] || "none"}`);
}
const path = join(import.meta.dirname!, `${release.version}.json`);
Deno.writeTextFileSync(path, `${JSON.stringify(frozen, undefined, 2)}\n`);

/** Spares `initdb` to tests that start many installed PostgreSQL servers and are not about their first start. */
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { REAL_PATH_VARIABLE } from "../drivers/installed.ts";
import { shellWord } from "../stack/program.ts";
import { foldersOf } from "./_places.ts";
import { PROGRAMS } from "./_test_programs.ts";
import { isOpenToOthers } from "./_workspace.ts";

const CACHE = "made";

/** Runs `initdb` once for each set of arguments, and afterwards copies the folder that it has made. */
function initdbScript(initdb: string, cache: string): string {
  return `key=$TZ
for word; do
  case $word in
    --pgdata=*) data=\${word#*=} ;;
    --pwfile=*) key="$key $(cat "\${word#*=}")" ;;
    *) key="$key $word" ;;
  esac
done
made=${shellWord(cache)}/$(echo "$key" | cksum | tr ' ' -)
[ -e "$made.done" ] && exec cp -a "$made/." "$data"

${shellWord(initdb)} "$@"
if mkdir -m 700 "$made"; then cp -a "$data/." "$made" && touch "$made.done"; fi`;
}

function writeInstallation(postgres: string): string {
  const folder = temporaryFolder();
  globalThis.addEventListener("unload", () => folder[Symbol.dispose]());

  // Under root, the programs run as another user.
  const cache = join(folder.path, CACHE);
  mkdirSync(cache);
  chmodSync(cache, 0o777);
  chmodSync(folder.path, 0o755);

  const scripts = {
    postgres: `exec ${shellWord(postgres)} "$@"`,
    initdb: initdbScript(join(dirname(postgres), "initdb"), cache),
  };
  for (const [name, script] of Object.entries(scripts)) {
    writeFileSync(join(folder.path, name), `#!/bin/sh -e\n${script}\n`, { mode: 0o755 });
  }
  return folder.path;
}

let installation: string | undefined;

/** A `prepare` of `testInNamespaces()`, whose servers then start from copies. Soak tests run `initdb` each time. */
export function copyInPlaceOfInitdb(): Promise<Record<string, string>> {
  const { path } = PROGRAMS.postgres!;
  // A program in a private folder is copied for its user, which a script would prevent.
  if (IS_SOAK || !isOpenToOthers(path)) return Promise.resolve({});

  installation ??= writeInstallation(path);
  const folders = [installation, ...foldersOf(REAL_PATH_VARIABLE)];
  return Promise.resolve({ [REAL_PATH_VARIABLE]: folders.join(delimiter) });
}

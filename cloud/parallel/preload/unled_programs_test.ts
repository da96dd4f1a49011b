import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { folderWith } from "../../testing/_test_folder.ts";
import { findUnledProgram } from "./unled_programs.ts";

const FILES = {
  "app/seed": "#!/usr/bin/env python3\n",
  "app/cli": "#!/usr/bin/env node\n",
  "app/tools/sort": "#!/bin/sh\nexec node a.js\n",
  "app/node_modules/.bin/shimmed": '#!/bin/sh\nif true; then\n  exec node  "../a.js" "$@"\nfi',
  "app/node_modules/.bin/prisma": "#!/usr/bin/env node\n",
  "installed/reset-db": "\x7fELF",
  "installed/redis-cli": "\x7fELF",
  "groundwork-clients-a1/valkey-cli": "#!/bin/sh\n",
};
const SCRIPT = "a shell script";

/** Each has a shell's line or a command, and the program that it must not start. */
const CASES: readonly (readonly [given: string | string[], found?: string])[] = [
  ["/usr/bin/python3 a.py", "python3"],
  ["true && A='b c' timeout 5 python3 a.py", "timeout"],
  ['echo "$(python3 a.py)"', SCRIPT],
  ["sh -ec 'python3 a.py'", "sh"],
  ["./seed --help", "seed"],
  ["sh setup.sh", "sh"],
  ["tools/sort", "sort"],
  ["cd tools && ./sort", "sort"],
  ['cd "$HERE" && ./sort', "sort"],
  ["PY=python3; $PY a.py", "$PY"],
  ['trap "python3 a.py" EXIT', "trap"],
  [". lib.sh; reset_db", "."],
  ['export PATH="$PWD/tools:$PATH"; reset-db', SCRIPT],
  ["PATH=tools sort", SCRIPT],
  ['find . -name "*.py" -exec {} \\;', "find"],
  ["for a in 1; do ./seed; done", "do"],
  ["(./seed)", "seed)"],
  ["nc localhost 6379", "nc"],
  ["echo FLUSHALL >/dev/tcp/localhost/6379", SCRIPT],
  ["redis-cli flushall", "redis-cli"],
  ["prisma migrate reset", "prisma"],
  ["sh test.sh; ./seed", "seed"],
  ["deno task seed", "deno"],
  [["env", "./seed"], "env"],
  [["reset-db"], "reset-db"],
  [["./seed"], "seed"],
  [["/bin/sh", "-lc", "git status"], "sh"],
  ["valkey-cli flushall"],
  ["psql -c 'SELECT 1'"],
  ["git status"],
  ["NODE_OPTIONS=--no-warnings node a.js"],
  ["NODE_OPTIONS= deno test", SCRIPT],
  ["cd tools && A=1 git commit -m 'a; python3 (b)' 2>&1 | tail -n $LINES >/dev/null"],
  ["ffmpeg -i python3"],
  ["find . -name '*.py'"],
  ["python3 --version"],
  ["./cli && shimmed && node a.js && deno test && npm test"],
  ["docker ps"],
  ['A="$(pwd)" sh test.sh'],
  ["A=\"$(pwd)\" sh test.sh --grep 'a b'"],
  [["/bin/sh", "test.sh"]],
  [["flock", "-xn", "3"]],
  [["not-installed"]],
];

ifAllowed.test("`findUnledProgram()` allows only the programs that are known to be harmless", {
  ignore: Deno.build.os === "windows",
}, () => {
  using folder = folderWith(FILES);
  const root = `${folder.path}/app`;
  const path = ["app/node_modules/.bin", "installed", "groundwork-clients-a1"]
    .map((name) => `${folder.path}/${name}`).join(":") + ":/usr/bin";
  const rules = {
    protocol: 6_379,
    replaced: ["docker"],
    scripts: ["A=$(pwd) sh test.sh"],
    commands: ["sh test.sh"],
    root,
  };

  for (const [given, found] of CASES) {
    const command = typeof given === "string" ? ["/bin/sh", "-c", given] : given;
    assertEquals(findUnledProgram({ command, cwd: root, path }, rules), found, String(given));
  }
});

/**
 * Scripts of requests to Docker's Engine API, in `testdata/docker/`. Each begins with the image `base` and nothing else.
 *
 *     METHOD PATH [JSON] [| FIELDS]   a request; lines after it that start with `|` are a Dockerfile, sent as a context
 *       STATUS [VALUES]               Docker's response: some fields of its last message, or with `| text` all of it
 *       differs: REASON               a known difference
 *
 * `$ID` is the last `Id` that a request returned. Lists that a path leads through are sorted, since Docker's order varies.
 *
 * As a program, this file records the responses of the `dockerd` in `PATH`, inside the sandbox. That needs root.
 */
import { Buffer } from "node:buffer";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { tarOf } from "./_test_machine.ts";
import { inSandbox, makeRootfs, shell } from "./_test_sandbox.ts";
import type { Described } from "./commands/command.ts";

export const FOLDER: URL = new URL("./testdata/docker/", import.meta.url);
export const SCRIPTS: string[] = [...Deno.readDirSync(FOLDER)].map(({ name }) => name).sort();
const STEP =
  /^(([A-Z]+) (\S+) ?(.*?)(?: ?\| (.*))?\n((?:\|.*\n)*))(?: {2}(\d.*)\n)?( {2}differs: .*\n)?/gm;

export interface Step {
  request: string;
  recorded: string | undefined;
  differs: boolean;
  actual: string;
}

function pick(value: Described, [name, ...rest]: string[]): unknown {
  if (!name) return value;
  if (!Array.isArray(value) || /^\d|length/.test(name)) return pick(value?.[name], rest);
  return value.map((item) => pick(item, [name, ...rest])).sort();
}

/** Sends the requests of a script to a socket. */
export async function play(script: string, socketPath: string): Promise<Step[]> {
  await using client = new HttpClient({ socketPath });
  const steps: Step[] = [];
  let lastId = "";
  for (
    const [, request, method, target, json, fields, lines, recorded, differs] of script.matchAll(
      STEP,
    )
  ) {
    const [path, query] = target!.replace("$ID", lastId).split("?");
    const context = lines &&
      await tarOf({ Dockerfile: lines.replace(/^\| ?/gm, ""), note: "note\n" });
    const response = await client.request(
      `http://docker/v1.41${path}?${new URLSearchParams(query)}`,
      {
        method: method!,
        headers: { "content-type": context ? "application/x-tar" : "application/json" },
        body: context || json || null,
      },
    );
    const text = Buffer.from(await response.bytes()).toString("latin1");
    lastId = /^\{"Id":"(\w+)"/.exec(text)?.[1] ?? lastId;
    const values = !fields || response.status >= 400 ? [] : fields === "text"
      // Frames of output show their stream.
      ? [text.replace(/([^\n])\0{6}[^]/g, (_, stream) => `${stream.charCodeAt(0)}|`)]
      : fields.split(" ").map((one) =>
        pick(JSON.parse(text.trim().split("\n").at(-1)!), one.split(".").filter(Boolean))
      );
    const actual = [response.status, ...values.map((value) => JSON.stringify(value ?? null))].join(
      " ",
    );
    steps.push({
      request: request!,
      recorded,
      differs: !!differs,
      actual: actual.replace(/[\da-f]{64}/g, "<id>"),
    });
  }
  return steps;
}

async function record(name: string, folder: string): Promise<void> {
  const file = new URL(name, FOLDER),
    script = Deno.readTextFileSync(file),
    socketPath = `${folder}/docker.sock`;
  // The image has the statements of the fake kernel's programs that a shell lacks.
  await makeRootfs(`${folder}/rootfs`);
  await shell(
    `mkdir rootfs/data state; echo seed > rootfs/data/seed; echo '{}' > daemon.json; mount -t tmpfs tmpfs state
    printf '#!/bin/sh\\necho "$@" >&2' > rootfs/bin/warn; printf '#!/bin/sh\\ntest -e "$1"' > rootfs/bin/need
    chmod +x rootfs/bin/warn rootfs/bin/need; tar -cf base.tar -C rootfs .
    mount -t tmpfs tmpfs /opt; mount -t tmpfs tmpfs /var/lib; mkdir etc work
    mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=work overlay /etc`,
    folder,
  );
  const args =
    `--host=unix://${socketPath} --data-root=${folder}/state --config-file=${folder}/daemon.json
    --iptables=false --storage-driver=vfs --log-level=fatal`.split(/\s+/);
  await using _daemon = new Deno.Command("dockerd", { args }).spawn();
  await using client = new HttpClient({ socketPath });
  const init = { method: "POST", body: Deno.readFileSync(`${folder}/base.tar`) };
  await eventually(async () =>
    await (await client.request("http://docker/images/create?fromSrc=-&repo=base", init)).text()
  );
  const steps = await play(script, socketPath);
  Deno.writeTextFileSync(
    file,
    script.replace(
      STEP,
      (_, request, ...groups) => `${request}  ${steps.shift()!.actual}\n${groups[6] ?? ""}`,
    ),
  );
  // The end of the sandbox ends the daemon and its containers, without their ten seconds.
  Deno.exit();
}

if (import.meta.main && Deno.args[0] === "--inside") {
  await record(Deno.args[1]!, Deno.env.get("SANDBOX")!);
}
for (const name of !import.meta.main ? [] : Deno.args.length > 0 ? Deno.args : SCRIPTS) {
  const { code, err } = await inSandbox([
    Deno.execPath(),
    "run",
    "-A",
    ...STD_FLAGS,
    import.meta.filename!,
    "--inside",
    name,
  ]);
  if (code !== 0) throw new Error(`Cannot record ${name}: ${err}`);
}

/**
 * Requests to Docker's Engine API, in `testdata/docker/`. Each case begins with the image `base` and nothing else.
 *
 *     METHOD PATH [JSON] [| FIELDS] => STATUS [VALUES]
 *
 * Further lines of a step are a Dockerfile, sent as a context. The values are some fields of the last message, or
 * with `| text` the whole response.
 * `$ID` is the last `Id` that a request returned. Lists that a path leads through are sorted, since Docker's order varies.
 *
 * The `dockerd` in `PATH` is recorded inside the sandbox, where this file runs as a program. That needs root.
 */
import { Buffer } from "node:buffer";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { type Place, separateSteps, type Session } from "../../_internal/testing/recorded_cases.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import { tarOf } from "./_test_machine.ts";
import { inSandbox, makeRootfs, shell } from "./_test_sandbox.ts";
import type { Described } from "./commands/command.ts";

const REQUEST = /^(?<method>[A-Z]+) (?<target>\S+) ?(?<json>.*?)(?: ?\| (?<fields>.*))?$/;

function pick(value: Described, [name, ...rest]: string[]): unknown {
  if (!name) return value;
  if (!Array.isArray(value) || /^\d|length/.test(name)) return pick(value?.[name], rest);
  return value.map((item) => pick(item, [name, ...rest])).sort();
}

/** Returns the way to send the steps of a case through a client. */
export function requestsOn(client: HttpClient): (input: string) => Promise<string> {
  let lastId = "";
  return async (input) => {
    const [request, ...lines] = input.split("\n");
    const { method, target, json, fields } = REQUEST.exec(request!)!.groups!;
    const [path, query] = target!.replace("$ID", lastId).split("?");
    const context = lines.length > 0 &&
      await tarOf({ Dockerfile: `${lines.join("\n")}\n`, note: "note\n" });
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
    const shown = values.map((value) => JSON.stringify(value ?? null));
    return [response.status, ...shown].join(" ").replace(/[\da-f]{64}/g, "<id>");
  };
}

/** Runs in the sandbox, and prints Docker's answers as JSON. */
async function askDocker(inputs: string[], folder: string): Promise<void> {
  const socketPath = `${folder}/docker.sock`;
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

  const run = requestsOn(client);
  const answers: string[] = [];
  for (const input of inputs) answers.push(await run(input));
  console.log(JSON.stringify(answers));
  // The end of the sandbox ends the daemon and its containers, without their ten seconds.
  Deno.exit();
}

/** The socket exists only in the sandbox, so the whole case runs there at once. */
export async function startDocker({ file, inputs }: Place): Promise<Session> {
  const program = [Deno.execPath(), "run", "-A", ...STD_FLAGS, import.meta.filename!];
  const { code, out, err } = await inSandbox([...program, JSON.stringify(inputs)]);
  if (code !== 0) throw new Error(`Cannot record ${file}: ${err}`);

  const answers: string[] = JSON.parse(out.trimEnd().split("\n").at(-1)!);
  return await separateSteps(() => Promise.resolve(answers.shift()!));
}

if (import.meta.main) await askDocker(JSON.parse(Deno.args[0]!), Deno.env.get("SANDBOX")!);

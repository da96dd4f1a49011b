/** The commands that call a running cluster. */
import { existsSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { printable, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { systemClock } from "../../_internal/time.ts";
import {
  DEPLOY_OPTIONS,
  type Parsed,
  readAutoscaling,
  readDeployment,
  readDuration,
  readSince,
} from "./_deploy_flags.ts";
import { eventsText, metricsText, releasesText, replicasText, statusText } from "./_report_text.ts";
import type { AppReport, ProgressOptions } from "./api.ts";
import { CONNECTION_OPTIONS, destinationOf } from "./cluster/connection.ts";
import { PlatformClient } from "./platform_client.ts";
import { PlatformError } from "./platform_error.ts";

export interface Command {
  readonly text?: readonly string[];
  readonly flags?: readonly string[];
  readonly lists?: readonly string[];
  readonly mayBeEmpty?: readonly string[];
  readonly aliases?: Readonly<Record<string, string>>;
  readonly words: number | readonly [least: number, most: number];
  /** A number is the exit code. */
  run(parsed: Parsed, signal: AbortSignal): Promise<unknown>;
}

type Call = (client: PlatformClient, options: Required<ProgressOptions>) => Promise<unknown>;

// deno-lint-ignore no-control-regex -- an escape sequence
const COLOUR = /(\x1b\[[\d;]*m)/;

/** The output of replicas must not steer the terminal. Colours are all that is let through. */
function print(line: string): void {
  console.log(
    "%s",
    line.split(COLOUR).map((part, index) => index % 2 ? part : printable(part)).join(""),
  );
}

/** `read` checks the arguments before anything is connected. */
function command(
  names: Omit<Command, "run">,
  read: (parsed: Parsed) => Call | Promise<Call>,
): Command {
  return {
    ...names,
    text: [...names.text ?? [], ...CONNECTION_OPTIONS],
    async run(parsed, signal) {
      const call = await read(parsed);
      await using client = await PlatformClient.connect(destinationOf(parsed.text));
      return await call(client, { progress: print, signal });
    },
  };
}

function report<Report>(
  words: Command["words"],
  get: (client: PlatformClient, name: string) => Promise<Report>,
  text: (report: Report) => string[],
): Command {
  return command({ words, flags: ["json"] }, ({ words, flags }) => async (client) => {
    const report = await get(client, words[0]!);
    print(flags.json ? JSON.stringify(report) : text(report).join("\n"));
  });
}

async function appIn(client: PlatformClient, name: string): Promise<AppReport> {
  const { apps } = await client.status(), app = apps.find((app) => app.name === name);
  if (app) return app;
  throw new PlatformError(
    "not_found",
    `There is no application "${name}".${didYouMean(name, apps.map(({ name }) => name))}`,
  );
}

async function removeNode(client: PlatformClient, name: string): Promise<void> {
  const { volumes } = await client.status();
  await client.removeNode(name);
  print(`Removed ${name}.`);
  for (const volume of volumes.filter(({ node }) => node === name)) {
    print(
      `It had the volume ${volume.name}. A replica that needs it waits until a node starts with a copy in ` +
        `volumes/${volume.name}, or until you give up its data with "volume remove ${volume.name}".`,
    );
  }
}

function subcommands(
  group: string,
  calls: Record<string, (name: string, undo: boolean) => Call>,
): Command {
  return command(
    { words: 2, flags: group === "node" ? ["undo"] : [] },
    ({ words: [verb, name], flags }) => {
      if (!Object.hasOwn(calls, verb!)) {
        throw new UsageError(
          `Unknown command "${group} ${verb}".${didYouMean(verb!, Object.keys(calls))}`,
        );
      }
      if (flags.undo && verb !== "drain") throw new UsageError("--undo is an option of node drain");
      return calls[verb!]!(name!, flags.undo!);
    },
  );
}

export const COMMANDS: Readonly<Record<string, Command>> = {
  deploy: command({ ...DEPLOY_OPTIONS, aliases: { e: "env" }, words: [1, Infinity] }, (parsed) => {
    const deployment = readDeployment(parsed), autoscaling = readAutoscaling(parsed.text);
    return async (client, options) => {
      if (autoscaling) {
        const app = (await client.status()).apps.find(({ name }) => name === deployment.name);
        deployment.autoscaling = autoscaling(app?.autoscaling);
      }
      await client.deploy([deployment], { ...options, dryRun: parsed.flags["dry-run"]! });
    };
  }),
  apply: command(
    {
      text: ["file", "project"],
      flags: ["dry-run", "take-over"],
      aliases: { f: "file" },
      words: 0,
    },
    async ({ text, flags }) => {
      const { readCompose } = await import("./manifest/compose.ts");
      const services = await readCompose(text.file ?? ".", {
        env: process.env,
        warn: (line) => console.error(printable(line)),
      });
      const deployments = services.map((service) => ({
        ...service,
        ...text.project && { project: text.project },
        ...flags["take-over"] && { takeOver: true },
      }));
      return (client, options) =>
        client.deploy(deployments, { ...options, dryRun: flags["dry-run"]! });
    },
  ),
  scale: command({ text: ["replicas"], words: 1 }, ({ words, text }) => {
    const replicas = readNumber("replicas", text.replicas);
    if (replicas === undefined) throw new UsageError("scale needs --replicas");
    return (client, options) => client.scale(words[0]!, replicas, options);
  }),
  rollback: command({ text: ["release"], words: 1 }, ({ words, text }) => {
    const release = readNumber("release", text.release, 1);
    return (client, options) =>
      client.rollback(words[0]!, { ...options, ...release && { release } });
  }),
  restart: command(
    { words: 1 },
    ({ words }) => (client, options) => client.restart(words[0]!, options),
  ),
  remove: command(
    { words: 1 },
    ({ words }) => (client, options) => client.remove(words[0]!, options),
  ),
  run: command(
    { words: [2, Infinity] },
    ({ words: [name, ...words] }) => (client, options) => client.run(name!, words, options),
  ),
  export: command({ words: 1 }, ({ words: [name] }) => async (client) => {
    const { exportManifests } = await import("./manifest/kubernetes.ts");
    const release = (await client.releases(name!)).find(({ state }) => state === "current");
    if (!release) throw new PlatformError("not_found", `No release of ${name} has succeeded yet`);
    print(exportManifests(await appIn(client, name!), release).trimEnd());
  }),
  status: report(
    [0, 1],
    async (client, name) => name ? await appIn(client, name) : await client.status(),
    (report) => "nodes" in report ? statusText(report) : replicasText(report),
  ),
  releases: report(1, (client, name) => client.releases(name), releasesText),
  events: report([0, 1], (client, name) => client.events(name), eventsText),
  metrics: report([0, 1], (client, name) => client.metrics(name), metricsText),
  logs: command({
    text: ["tail", "since"],
    flags: ["follow", "json"],
    aliases: { f: "follow" },
    words: 1,
  }, ({ words, text, flags }) => {
    const tail = readNumber("tail", text.tail, 0, 100_000),
      sinceMs = readSince(text.since, systemClock.now());
    const query = {
      follow: flags.follow!,
      tail: tail ?? (sinceMs === undefined ? 100 : 100_000),
      ...sinceMs !== undefined && { sinceMs },
    };
    return async (client, { signal }) => {
      for await (
        const line of client.logs(words[0]!, {
          ...query,
          signal,
          progress: (line) => console.error(printable(line)),
        })
      ) {
        print(flags.json ? JSON.stringify(line) : `[${line.replica}] ${line.text}`);
      }
    };
  }),
  profile: command(
    { text: ["duration", "output"], aliases: { o: "output" }, words: 1 },
    ({ words: [replica], text }) => {
      const durationMs = readDuration("duration", text.duration) ?? 10_000,
        path = text.output ?? `${replica}.pb.gz`;
      // Found out after the recording, this would lose it.
      if (!existsSync(dirname(path))) throw new UsageError(`There is no folder "${dirname(path)}"`);
      return async (client, { signal }) => {
        print(`Recording ${replica} for ${durationMs / 1_000} s...`);
        writeFileSync(path, await client.profile(replica!, { durationMs, signal }));
        print(`Saved ${path}. "groundwork profile analyze" and "go tool pprof" read it.`);
      };
    },
  ),
  console: command(
    { words: 0 },
    () => (client) => Promise.resolve(print(`${client.apiUrl}/console/#token=${client.token}`)),
  ),
  node: subcommands("node", {
    drain: (name, undo) => (client, options) => client.drain(name, { ...options, undo }),
    failure: (name) => (client, options) => client.failNode(name, options),
    remove: (name) => (client) => removeNode(client, name),
  }),
  volume: subcommands("volume", {
    remove: (name) => (client) =>
      client.removeVolume(name).then(() => print(`Removed the volume ${name}.`)),
  }),
};

/** The commands that call a running cluster. */
import { existsSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { printable, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { Command, Entry, Given } from "../../_internal/cli/commands.ts";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { systemClock } from "../../_internal/time.ts";
import {
  DEPLOY_ARGUMENTS,
  readAutoscaling,
  readDeployment,
  readSince,
  readTime,
} from "./_deploy_flags.ts";
import { eventsText, metricsText, releasesText, replicasText, statusText } from "./_report_text.ts";
import type { AppReport, ProgressOptions } from "./api.ts";
import { callCluster, destinationOf, withConnection } from "./cluster/connection.ts";
import { PlatformClient } from "./platform_client.ts";
import { PlatformError } from "./platform_error.ts";

type Definition = Omit<Command<AbortSignal>, "run">;
type Call = (client: PlatformClient, options: Required<ProgressOptions>) => Promise<unknown>;

const NAME = { usage: "NAME", words: [1, 1] } as const;
const ANY_NAME = { usage: "[NAME]", words: [0, 1] } as const;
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
  definition: Definition,
  read: (given: Given) => Call | Promise<Call>,
): Command<AbortSignal> {
  return withConnection({
    ...definition,
    async run(given, signal) {
      const call = await read(given);
      await using client = await PlatformClient.connect(destinationOf(given.text));
      const code = await call(client, { progress: print, signal });
      return typeof code === "number" ? code : 0;
    },
  });
}

function report<Report>(
  definition: Definition,
  get: (client: PlatformClient, name: string) => Promise<Report>,
  text: (report: Report) => string[],
): Command<AbortSignal> {
  const options = { "--json": "Print the report as JSON." };
  return command({ ...definition, options }, ({ words, flags }) => async (client) => {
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
        `volumes/${volume.name}, until "volume restore", or until you give up its data with "${
          commandLine(`platform volume remove ${volume.name}`)
        }".`,
    );
  }
}

/** A stray word would otherwise become the application's command. */
function checkDeployWords({ words, args }: Given): void {
  const commandLength = args.includes("--") ? args.length - args.indexOf("--") - 1 : 0;
  const names = words.length - commandLength;
  if (names === 0) throw new UsageError("The application's name is missing");
  if (names > 1) throw new UsageError(`Unexpected argument "${words[1]}": a command follows --`);
}

export const CLIENT_COMMANDS: Readonly<Record<string, Entry<AbortSignal>>> = {
  deploy: command({
    summary: "Deploy or update an application. Settings that are not repeated stay.",
    usage: "NAME [-- COMMAND...]",
    ...DEPLOY_ARGUMENTS,
    details: 'An empty value, "", empties a list.',
    examples: ["shop --dir . --replicas 3 -- deno run -A main.ts", "shop --env MODE=test"],
  }, (parsed) => {
    checkDeployWords(parsed);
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
      summary: "Deploy the services of a Compose file.",
      options: {
        "-f, --file <file>...": "The file, and others over it. [default: the current folder's]",
        "--env-file <file>...": "Variables, in place of .env.",
        "--profile <name>...": "Also deploy the services of a profile.",
        "--project <name>":
          "The owner of the services. [default: the file's name, or its folder's]",
        "--take-over": "Take applications and volumes even if they belong to another project.",
        "--dry-run": "Show the difference, and change nothing.",
      },
      examples: ["-f compose.yaml --dry-run"],
    },
    async ({ text, lists, flags }) => {
      const { readCompose } = await import("./manifest/compose.ts");
      const [path = ".", ...overrides] = lists.file!;
      const services = await readCompose(path, {
        overrides,
        name: text.project ?? "",
        envFiles: lists["env-file"]!,
        profiles: lists.profile!,
        env: process.env,
        warn: (line) => console.error(printable(line)),
      });
      const deployments = services.map((service) => ({
        ...service,
        ...flags["take-over"] && { takeOver: true },
      }));
      return (client, options) =>
        client.deploy(deployments, { ...options, dryRun: flags["dry-run"]! });
    },
  ),
  scale: command({
    summary: "Set an application's number of replicas.",
    ...NAME,
    options: { "--replicas <number>": "The number of replicas, which is required." },
    examples: ["shop --replicas 5"],
  }, ({ words, text }) => {
    const replicas = readNumber("replicas", text.replicas);
    if (replicas === undefined) throw new UsageError("scale needs --replicas");
    return (client, options) => client.scale(words[0]!, replicas, options);
  }),
  rollback: command({
    summary: "Deploy an earlier release again.",
    ...NAME,
    options: { "--release <number>": "The release. [default: the previous one]" },
    examples: ["shop"],
  }, ({ words, text }) => {
    const release = readNumber("release", text.release, 1);
    return (client, options) =>
      client.rollback(words[0]!, { ...options, ...release && { release } });
  }),
  restart: command({
    summary: "Replace an application's replicas, one at a time.",
    ...NAME,
    examples: ["shop"],
  }, ({ words }) => (client, options) => client.restart(words[0]!, options)),
  remove: command({
    summary: "Stop and forget an application. Its volumes stay.",
    ...NAME,
    examples: ["shop"],
  }, ({ words }) => (client, options) => client.remove(words[0]!, options)),
  run: command(
    {
      summary: "Run a command once with the current release, and exit with its code.",
      usage: "NAME -- COMMAND...",
      words: [2, Infinity],
      examples: ["shop -- deno run -A migrate.ts"],
    },
    ({ words: [name, ...words] }) => (client, options) => client.run(name!, words, options),
  ),
  exec: command({
    summary: "Run a command in a replica, or an application's first, and exit with its code.",
    usage: "NAME -- COMMAND...",
    words: [2, Infinity],
    options: { "-T, --no-tty": "Give it no terminal, even if this is one." },
    examples: ["db -- psql"],
  }, ({ words: [name, ...words], text, flags }) => async (client, { signal }) => {
    const { apps, nodes } = await client.status();
    const replicas = apps.flatMap((app) => app.replicas.map((it) => ({ ...it, app: app.name })))
      .filter((it) => [it.app, it.name].includes(name!) && /^(?:ready|starting)$/.test(it.state));
    const { node, name: replica } = replicas[0] ?? {};
    if (!node || !replica) throw new PlatformError("not_found", `No replica of "${name}" runs`);
    const hasTerminal = !flags["no-tty"] && Deno.stdin.isTerminal() && Deno.stdout.isTerminal() &&
      nodes.some(({ name, driver }) => name === node && driver === "container");
    const { attend } = await import("./_exec.ts");
    return await attend(destinationOf(text), { node, replica }, words, hasTerminal, signal);
  }),
  export: command({
    summary: "Print an application's manifests for Kubernetes.",
    ...NAME,
    examples: ["shop"],
  }, ({ words: [name] }) => async (client) => {
    const { exportManifests } = await import("./manifest/kubernetes.ts");
    const release = (await client.releases(name!)).find(({ state }) => state === "current");
    if (!release) throw new PlatformError("not_found", `No release of ${name} has succeeded yet`);
    print(exportManifests(await appIn(client, name!), release).trimEnd());
  }),
  status: report(
    {
      summary: "Show the cluster, or the replicas of one application.",
      ...ANY_NAME,
      examples: ["", "shop"],
    },
    async (client, name) => name ? await appIn(client, name) : await client.status(),
    (report) => "nodes" in report ? statusText(report) : replicasText(report),
  ),
  releases: report(
    { summary: "List an application's releases.", ...NAME, examples: ["shop"] },
    (client, name) => client.releases(name),
    releasesText,
  ),
  events: report(
    { summary: "List what happened, and why.", ...ANY_NAME, examples: ["shop"] },
    (client, name) => client.events(name),
    eventsText,
  ),
  metrics: report(
    { summary: "Show requests, latency, CPU and memory.", ...ANY_NAME, examples: ["shop"] },
    (client, name) => client.metrics(name),
    metricsText,
  ),
  logs: command({
    summary: "Show the output of an application or of one replica.",
    ...NAME,
    options: {
      "-f, --follow": "Go on printing new lines.",
      "--tail <number>": "The number of earlier lines. [default: 100, or all since --since]",
      "--since <time>": "A duration such as 10m, or a date and time of ISO 8601.",
      "--json": "Print a JSON object for each line.",
    },
    examples: ["shop --follow"],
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
    {
      summary: "Record the CPU profile of a Deno replica.",
      usage: "REPLICA",
      words: [1, 1],
      options: {
        "--duration <duration>": "The length of the recording. [default: 10s]",
        "-o, --output <file>": "The file to write. [default: REPLICA.pb.gz]",
      },
      examples: ["shop-1 --duration 30s"],
    },
    ({ words: [replica], text }) => {
      const durationMs = readTime("duration", text.duration) ?? 10_000,
        path = text.output ?? `${replica}.pb.gz`;
      // Found out after the recording, this would lose it.
      if (!existsSync(dirname(path))) throw new UsageError(`There is no folder "${dirname(path)}"`);
      return async (client, { signal }) => {
        print(`Recording ${replica} for ${durationMs / 1_000} s...`);
        writeFileSync(path, await client.profile(replica!, { durationMs, signal }));
        print(`Saved ${path}. "${commandLine("profile analyze")}" and "go tool pprof" read it.`);
      };
    },
  ),
  console: command(
    { summary: "Print the address of the web console, with the token.", examples: [""] },
    () => (client) => Promise.resolve(print(`${client.apiUrl}/console/#token=${client.token}`)),
  ),
  node: {
    summary: "Drain, fail or remove a node.",
    commands: {
      drain: command(
        {
          summary: "Move a node's replicas to other nodes.",
          ...NAME,
          options: { "--undo": "Open the node to replicas again." },
          examples: ["node-2"],
        },
        ({ words, flags }) => (client, options) =>
          client.drain(words[0]!, { ...options, undo: flags.undo! }),
      ),
      failure: command({
        summary: "Kill a node with its replicas, and show the recovery.",
        ...NAME,
        examples: ["node-2"],
      }, ({ words }) => (client, options) => client.failNode(words[0]!, options)),
      remove: command({
        summary: "Take a lost or drained node out for good.",
        ...NAME,
        examples: ["node-2"],
      }, ({ words }) => (client) => removeNode(client, words[0]!)),
    },
  },
  volume: {
    summary: "Restore or remove a volume.",
    commands: {
      restore: command({
        summary: "Bring a lost volume back from a backup, to its node or else this one.",
        usage: "NAME FILE",
        words: [2, 2],
        examples: ["uploads cluster.backup"],
      }, ({ words: [name, path], text }) => async (_, { signal }) => {
        const { readBackup } = await import("./cluster/backup.ts");
        if (!(await readBackup(path!)).summary.volumes?.includes(name!)) {
          throw new PlatformError("not_found", `${path} has no volume "${name}"`);
        }
        const volume = async (found: string, chunks: AsyncIterable<Uint8Array>) => {
          if (found !== name) return;
          const to = destinationOf(text);
          const body = ReadableStream.from(chunks);
          await using response = await callCluster(to, `volume?${name}`, signal, body);
          print(`Restored the volume ${name} on ${await response.text()}.`);
        };
        await readBackup(path!, { volume });
      }),
      remove: command({
        summary: "Delete a volume that nothing uses, or give up one whose node was removed.",
        ...NAME,
        examples: ["uploads"],
      }, ({ words: [name] }) => async (client) => {
        await client.removeVolume(name!);
        print(`Removed the volume ${name}.`);
      }),
    },
  },
};

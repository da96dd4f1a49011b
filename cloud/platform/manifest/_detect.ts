/** Decides what the files of a commit deploy. */
import { decodeText, TextEncodingError } from "../../../_internal/decode_text.ts";
import { parse } from "../../../parser/json/mod.ts";
import { COMPOSE_NAMES, Files } from "../../compose_file/internal.ts";
import { PlatformError } from "../platform_error.ts";
import type { SourcedDeployment } from "../spec.ts";
import { asPlatformError, readCompose } from "./compose.ts";

type Settings = Record<string, Record<string, unknown> | undefined> | null;

const START_TASKS = [
  ["deno.json", "tasks", ["deno", "task", "start"]],
  ["deno.jsonc", "tasks", ["deno", "task", "start"]],
  ["package.json", "scripts", ["npm", "start"]],
] as const;

function readSettings(files: Files, name: string): Settings {
  if (files.find(name, "file") === undefined) return null;
  try {
    const text = decodeText(files.read(name), name);
    return parse(text, { dialect: "jsonc" }) as Settings;
  } catch (cause) {
    const message = cause instanceof TextEncodingError
      ? cause.message
      : `Cannot read ${name}: ${(cause as Error).message}`;
    throw new PlatformError("invalid_argument", message, { cause });
  }
}

/** Returns the services of the compose file, else the application `name` from a Dockerfile or a `start` task. */
export async function detect(
  name: string,
  path: string,
  say: (line: string) => void,
): Promise<SourcedDeployment[]> {
  try {
    return await detectIn(name, path, say);
  } catch (error) {
    throw asPlatformError(error);
  }
}

async function detectIn(
  name: string,
  path: string,
  say: (line: string) => void,
): Promise<SourcedDeployment[]> {
  const files = new Files(path, path);
  const compose = COMPOSE_NAMES.find((file) => files.find(file, "file"));
  if (compose !== undefined) {
    say(`Found ${compose}`);
    return await readCompose(path, { env: {}, root: path, warn: say });
  }
  if (files.find("Dockerfile", "file")) {
    say("Found a Dockerfile");
    return [{ name, source: { kind: "build", path: files.context(".") } }];
  }
  for (const [file, key, command] of START_TASKS) {
    const settings = readSettings(files, file);
    if (!settings?.[key]?.start) continue;
    say(`Found a start task in ${file}`);
    if (Object.keys(settings.dependencies ?? {}).length && !files.find("node_modules", "folder")) {
      say('Its dependencies are not installed for you: add "prestart": "npm ci" to its scripts');
    }
    return [{ name, source: { kind: "folder", path: files.context(".") }, command: [...command] }];
  }
  throw new PlatformError(
    "not_found",
    "Nothing to deploy: commit a compose.yaml, a Dockerfile, or a start task in deno.json or package.json",
  );
}

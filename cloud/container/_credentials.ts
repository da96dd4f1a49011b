/** The logins in Docker's `config.json`, and those of the helpers that it names. */
import { Buffer } from "node:buffer";
import { decodeText } from "../../_internal/decode_text.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { homeFolder } from "../../_internal/platform.ts";
import { ContainerError } from "./container_error.ts";
import { DOCKER_HUB, hostOf } from "./images/reference.ts";
import type { Credentials } from "./images/registry.ts";

interface DockerConfig {
  auths?: Record<string, Credentials & { auth?: string }>;
  credsStore?: string;
  credHelpers?: Record<string, string>;
}

async function readConfig(): Promise<DockerConfig> {
  const path = `${Deno.env.get("DOCKER_CONFIG") || `${homeFolder()}/.docker`}/config.json`;
  const bytes = await Deno.readFile(path).catch(throwIfDenial);
  if (bytes === undefined) return {};

  const text = decodeText(bytes, path);
  try {
    return JSON.parse(text);
  } catch {
    // The parser's message could quote a password.
    throw new ContainerError("invalid", `Cannot read ${path}: it is not JSON`);
  }
}

async function askHelper(helper: string, registry: string): Promise<Credentials | undefined> {
  const program = `docker-credential-${helper}`;
  try {
    const child = new Deno.Command(program, {
      args: ["get"],
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    await new Blob([registry === DOCKER_HUB ? "https://index.docker.io/v1/" : registry]).stream()
      .pipeTo(child.stdin).catch(() => {});
    const { success, code, stdout, stderr } = await child.output();
    if (!success) {
      const reason = Buffer.concat([stdout, stderr]).toString().trim();
      if (reason.includes("credentials not found")) return undefined;
      throw new Error(reason.split("\n")[0]!.slice(0, 200) || `it exited with ${code}`);
    }
    const { Username, Secret } = JSON.parse(new TextDecoder().decode(stdout));
    return Username === "<token>"
      ? { identitytoken: Secret }
      : { username: Username, password: Secret };
  } catch (error) {
    throw new ContainerError(
      "failed",
      `Cannot get a login from ${program}: ${
        error instanceof SyntaxError ? "it printed no JSON" : messageOf(error)
      }`,
    );
  }
}

/** A helper that fails is only reported to `onFailure`, since a public image needs no login. */
export async function credentialsFor(
  registry: string,
  onFailure: (message: string) => void,
): Promise<Credentials> {
  const { auths = {}, credsStore, credHelpers = {} } = await readConfig();
  const find = <Value>(table: Record<string, Value>) =>
    Object.entries(table).find(([server]) => hostOf(server) === registry)?.[1];
  const helper = find(credHelpers) ?? credsStore;
  const { auth, ...rest } = find(auths) ?? {};
  const [username = "", ...password] = Buffer.from(auth ?? "", "base64").toString().split(":");
  return helper &&
      await askHelper(helper, registry).catch((error) => void onFailure(messageOf(error))) ||
    { ...rest, ...auth && { username, password: password.join(":") } };
}

/** The logins for all registries, since a build may name any. */
export async function allCredentials(
  onFailure: (message: string) => void,
): Promise<Record<string, Credentials>> {
  const { auths, credHelpers } = await readConfig();
  const registries = Object.keys({ ...auths, ...credHelpers }).map(hostOf);
  return Object.fromEntries(
    await Promise.all(
      registries.map(async (registry) => [registry, await credentialsFor(registry, onFailure)]),
    ),
  );
}

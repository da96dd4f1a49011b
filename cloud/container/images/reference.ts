/** Names of images: `[registry/]repository[:tag][@digest]`. */
import { splitImageName } from "../../../servers/common/image_name.ts";
import { ContainerError } from "../container_error.ts";

export const DOCKER_HUB = "docker.io";
export const DIGEST = /^sha256:[0-9a-f]{64}$/;
const MAX_LENGTH = 400;
const REGISTRY = /^[\w.-]+(?::\d{1,5})?$/;
const TAG = /^\w[\w.-]{0,127}$/;
const COMPONENT = /^[a-z0-9]+(?:(?:\.|_{1,2}|-+)[a-z0-9]+)*$/;

export interface Reference {
  registry: string;
  repository: string;
  tag: string;
  digest: string | undefined;
  /** The repository as people write it: without `docker.io/library/`. */
  short: string;
  /** `short` with the digest, or else the tag. */
  name: string;
}

export function parseReference(text: string): Reference {
  const { registry: given = DOCKER_HUB, path, tag = "latest", digest } = splitImageName(text);
  const registry = given.replace(/^index\.docker\.io$/, DOCKER_HUB);
  const parts = path.split("/");
  const isValid = text.length <= MAX_LENGTH && REGISTRY.test(registry) &&
    parts.every((part) => COMPONENT.test(part)) && TAG.test(tag) &&
    (digest === undefined || DIGEST.test(digest));
  if (!isValid) {
    throw new ContainerError("invalid", `invalid reference format: ${JSON.stringify(text)}`);
  }

  const isHub = registry === DOCKER_HUB;
  const repository = (isHub && parts.length === 1 ? ["library", ...parts] : parts).join("/");
  const short = isHub
    ? repository.replace(/^library\/(?=[^/]+$)/, "")
    : `${registry}/${repository}`;
  return {
    registry,
    repository,
    tag,
    digest,
    short,
    name: digest ? `${short}@${digest}` : `${short}:${tag}`,
  };
}

export interface Platform {
  os: string;
  architecture: string;
  variant?: string;
}

export const ARCHITECTURE: string = Deno.build.arch === "aarch64" ? "arm64" : "amd64";

/** Reads `linux/arm64/v8`; nothing is this machine. */
export function parsePlatform(text: string | undefined): Platform {
  const [os = "", architecture = ARCHITECTURE, variant] = (text || "linux").split("/");
  if (os !== "linux") {
    throw new ContainerError("invalid", `invalid platform "${text}": the system must be linux`);
  }
  const aliases: Record<string, string> = { x86_64: "amd64", aarch64: "arm64" };
  return { os, architecture: aliases[architecture] ?? architecture, ...variant && { variant } };
}

/** The registry that a key of Docker's `config.json` stands for, which may be a URL. */
export function hostOf(server: string): string {
  return server.replace(/^https?:\/\//, "").replace(/\/.*/, "").replace(
    /^(?:index|registry-1)\.docker\.io$/,
    DOCKER_HUB,
  );
}

/** The choice of an installed program for a server's spec. */
import type { ContainerSpec } from "../host/container_spec.ts";
import { readDeclared } from "./_declared.ts";
import { describeChoice, findProgram, type Program } from "./_find_program.ts";

/** The setting `installed` of the drivers. Without a program, a driver looks for one itself. */
export interface Installation {
  readonly program?: Program;
  /** The name of its service. */
  readonly name?: string;
  /** For PostgreSQL: its port in the container. */
  readonly port?: number;
  /** The ports of this machine that a host leads to it. */
  readonly publishedPorts?: readonly number[];
  /** The image that it stands in for. */
  readonly image?: string;
  /** Whether a mount hides the scripts that the image has for its first start. */
  readonly hidesImageScripts?: boolean;
  /** For PostgreSQL: the words of `POSTGRES_INITDB_ARGS`. */
  readonly initdbArgs?: readonly string[];
  /** For Redis: a mounted `dump.rdb`, which its first start loads. */
  readonly snapshot?: string;
  /** For Redis: whether its image turns `appendonly` on. */
  readonly isAppendOnly?: boolean;
}

/** A program that was found for a service. */
export interface Choice {
  readonly installation: Installation;
  /** A clause such as `db is PostgreSQL 16.4 (/usr/lib/postgresql/16)`. */
  readonly description: string;
}

const INIT_FOLDER = /^\/docker-entrypoint-initdb\.d\/?$/;

/** @throws {TestServiceError} With code `not_installed` if the declared version is missing. */
export function chooseProgram(spec: ContainerSpec): Choice {
  const { kind, settings, installed } = spec.server!;
  const name = spec.service ?? spec.name;
  const declared = readDeclared(kind, installed?.image, settings["version"]);
  const program = findProgram(name, kind, declared);

  return {
    installation: {
      ...installed?.settings,
      ...installed?.image && { image: installed.image },
      hidesImageScripts: spec.mounts.some(({ target }) => INIT_FOLDER.test(target)),
      program,
      name,
    },
    description: `${name} is ${describeChoice(program, declared)}`,
  };
}

/** The choice of an installed program for a server's spec. */
import type { ContainerSpec } from "../host/container_spec.ts";
import { readDeclared } from "./_declared.ts";
import { describeChoice, findProgram } from "./_find_program.ts";
import type { Installation } from "./types.ts";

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

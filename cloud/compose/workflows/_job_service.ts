/** The services of a CI job, as the planner reads them. They are written as for `docker run`. */
import { leniently } from "../../compose_file/compose_error.ts";
import { Field } from "../../compose_file/field.ts";
import { Files } from "../../compose_file/files.ts";
import { parseMount, parsePort, type PortMapping, splitWords } from "../../compose_file/values.ts";
import type { Mounted } from "../../image_settings/container_input.ts";
import type { DeclaredInput, Service, ServiceSet } from "../service.ts";
import { mountOf } from "../service_mounts.ts";
import type { CiService, Variables } from "./ci_job.ts";
import type { FoundJob } from "./find_job.ts";

/** Lets a server start whose password is a secret of the CI system. */
const PASSWORD_VARIABLE = /^POSTGRES(?:QL)?_PASSWORD$/;
const STAND_IN_PASSWORD = "postgres";
const VOLUME_NAME = /^\w[\w.-]+$/;

class JobService implements Service {
  readonly name: string;
  readonly place: Field;
  readonly imageText: string;
  readonly #declared: CiService;

  constructor(place: Field, declared: CiService) {
    this.name = place.key;
    this.place = place;
    this.imageText = declared.image;
    this.#declared = declared;
  }

  has(key: string): boolean {
    return key in this.#declared;
  }

  hostnames(): string[] {
    return [this.name];
  }

  ports(): PortMapping[] {
    return leniently(() => this.#readPorts()) ?? [];
  }

  input(): DeclaredInput {
    const { environment, volumes = [] } = this.#declared;
    return {
      mounts: volumes.map((text, index) => this.#readMount(text, index)),
      ports: this.#readPorts(),
      variables: Object.entries(environment).map(([name, value]) => (
        { name, field: this.place.get("environment").get(name), read: () => value }
      )),
      words: (key) => {
        const given = this.#declared[key];
        if (typeof given !== "string") return given && [...given];
        return this.place.get(key).blame(() => splitWords(given));
      },
    };
  }

  #readPorts(): PortMapping[] {
    const { ports = [] } = this.#declared;
    return ports.flatMap((text, index) => parsePort(text, this.place.get("ports").get(index)));
  }

  /** No shell reads it, so `$PWD/init` must not pass for an empty volume. */
  #readMount(text: string, index: number): Mounted {
    const place = this.place.get("volumes").get(index);
    const mount = parseMount(text);
    if (mount.type === "volume" && mount.source && !VOLUME_NAME.test(mount.source)) {
      place.fail(`"${mount.source}" is neither a path nor the name of a volume`);
    }
    return mountOf(mount, place, this.name, place.files);
  }
}

/** Returns the services of a job, of which all are wanted. */
export function servicesOfJob(
  { services, unknown, root, file }: Pick<FoundJob, "services" | "unknown" | "root" | "file">,
): ServiceSet {
  const passwords = unknown.filter((name) => PASSWORD_VARIABLE.test(name));
  const standIns: Variables = Object.fromEntries(
    passwords.map((name) => [name, STAND_IN_PASSWORD]),
  );
  const files = new Files(root);
  // A job's values come from its matrix, its callers and its steps, so a place has no line.
  const places = Field.of(file, undefined, files).get("services");

  const completed = Object.entries(services).map(([name, service]) => {
    const own = /postg|pg|timescale/.test(service.image) ? standIns : {};
    const environment = { ...own, ...service.environment };
    return new JobService(places.get(name), { ...service, environment });
  });
  return { services: completed, wanted: Object.keys(services), files };
}

import type { Field } from "../compose_file/field.ts";
import { type Project, servicesOf } from "../compose_file/project.ts";
import { declared, readDependencies } from "../compose_file/values.ts";

/** The services of a project, their profiles and their dependencies. It reads no other keys. */
export class ServiceGraph {
  /** All services, in the order of the file. */
  readonly names: readonly string[];
  readonly #file: Field;
  readonly #services: ReadonlyMap<string, Field>;
  readonly #profiles: readonly string[];

  /**
   * @param profiles The active ones; by default those of `COMPOSE_PROFILES`.
   * @param mayBeEmpty Whether it may have no services, as a project of which only data is left.
   */
  constructor(project: Project, profiles: readonly string[] = [], mayBeEmpty = false) {
    const isEmpty = mayBeEmpty && project.file.get("services").entries().length === 0;
    const { file, services } = isEmpty ? { file: project.file, services: [] } : servicesOf(project);
    this.names = services.map(({ key }) => key);
    this.#file = file;
    this.#services = new Map(services.map((service) => [service.key, service]));
    this.#profiles = profiles.length > 0
      ? profiles
      : file.scope.get("COMPOSE_PROFILES")?.split(",").map((name) => name.trim()) ?? [];
  }

  /** @throws {ComposeError} If the file has no such service. */
  fieldOf(name: string): Field {
    const all = this.#file.get("services");
    return this.#services.get(name) ?? declared(all, name, all);
  }

  profilesOf(name: string): string[] {
    return this.fieldOf(name).get("profiles").items().map((item) => item.text());
  }

  /**
   * Returns the named services, or without names those that no inactive profile leaves out.
   *
   * @throws {ComposeError} If the file lacks one.
   */
  select(named: readonly string[]): string[] {
    if (named.length > 0) return [...new Set(named)].map((name) => this.fieldOf(name).key);
    return this.names.filter((name) => {
      const profiles = this.profilesOf(name);
      return profiles.length === 0 ||
        this.#profiles.some((active) => active === "*" || profiles.includes(active));
    });
  }

  /** Returns some services, and all that they depend on. */
  withDependencies(names: readonly string[]): string[] {
    const wanted = new Set(names);
    const active = this.select([]);
    for (const name of wanted) {
      for (const { name: other, isRequired } of readDependencies(this.fieldOf(name))) {
        // One that is missing may be in a file that only the application's container needs.
        if (isRequired ? this.#services.has(other) : active.includes(other)) wanted.add(other);
      }
    }
    return [...wanted];
  }

  /** Returns some services, and all that ask to restart with them. */
  withRestarted(names: readonly string[]): string[] {
    const wanted = new Set(names);
    const restartsWith = (service: Field, name: string): boolean =>
      readDependencies(service).some((other) => other.name === name && other.restart);
    for (const name of wanted) {
      for (const other of this.select([])) {
        if (restartsWith(this.fieldOf(other), name)) wanted.add(other);
      }
    }
    return [...wanted];
  }
}

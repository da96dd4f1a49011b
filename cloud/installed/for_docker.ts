/** Installed programs as the services of a host with folders, which is what stands in for Docker. */
import type { ContainerSpec } from "../host/container_spec.ts";
import type { InstalledService } from "../host/folder_servers.ts";
import type { Driver } from "../drivers/driver.ts";
import { DriverService } from "../drivers/driver_service.ts";
import { serviceNamed } from "../services/catalog.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import type { Service } from "../stack/service.ts";
import { installedDriverOf } from "./drivers.ts";
import { chooseProgram } from "./installation.ts";

const THIS_MODULE = new URL("./for_docker.ts", import.meta.url);

/** The programs that the user has been told of, by image. Tests start the same one again and again. */
const announced = new Set<string>();

function definitionOf(kind: string): ServiceDefinition {
  const own = serviceNamed(kind);
  return {
    ...own,
    settings: { ...own.settings, installed: { rule: "object" } },
    module: () => THIS_MODULE,
    factory: "installedService",
  };
}

/** The factory of those definitions. */
export async function installedService(given: Settings): Promise<Service> {
  const { kind, ...settings } = given as Settings & { kind: string };
  const { driver }: { driver: Driver<Settings, unknown> } = await import(
    installedDriverOf(kind)!.href
  );
  return new DriverService({ ...driver, definition: definitionOf(kind) }, settings);
}

/**
 * Finds the program of a container.
 *
 * @param tell Takes a line for the user.
 * @throws {TestServiceError} With code `not_installed` if the version of its image is missing.
 */
export function findInstalledService(
  spec: ContainerSpec,
  tell: (line: string) => void,
): InstalledService {
  const { kind, installed } = spec.server!;
  const image = installed!.image!;
  try {
    const { installation, description } = chooseProgram({ ...spec, service: image });
    if (!announced.has(image)) tell(description);
    announced.add(image);
    const publishedPorts = spec.published.map(({ port }) => port);
    const named = { publishedPorts, ...installation, name: spec.service ?? spec.name };
    return { definition: definitionOf(kind), settings: { kind, installed: named } };
  } catch (error) {
    // Clients of Docker show little of an error.
    if (!announced.has(image)) tell((error as Error).message);
    announced.add(image);
    throw error;
  }
}

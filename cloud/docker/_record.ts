/** A host's container as the Engine API records it. */
import { formatPreciseTime } from "../../_internal/time.ts";
import { NANOSECONDS_PER_MS } from "../compose/image_server.ts";
import { type ContainerRecord, createdState, NEVER } from "../container/api/internal.ts";
import { type ContainerSpec, HOSTNAME, volumeNameOf } from "../host/container_spec.ts";
import type { Health } from "../host/health.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import type { Request } from "./_request.ts";

function timeOf(timeMs: number | undefined): string {
  return timeMs === undefined ? NEVER : formatPreciseTime(timeMs);
}

function healthOf({ status, failingStreak, results }: Health): ContainerRecord["State"]["Health"] {
  return {
    Status: status,
    FailingStreak: failingStreak,
    Log: results.map(({ startMs, endMs, exitCode, output }) => ({
      Start: timeOf(startMs),
      End: timeOf(endMs),
      ExitCode: exitCode,
      Output: output,
    })),
  };
}

/** Returns the request that would have made a container of a Compose project, without its networks. */
export function requestOf(spec: ContainerSpec, volume: string | undefined): Request {
  const { name, image, labels, env, workingDir, command, healthcheck, mounts, published } = spec;
  const bindings = Map.groupBy(published, ({ target }) => `${target}/tcp`);
  const common = { Mode: "", Propagation: "" };
  const volumes = (spec.volumes ?? []).map(({ target, storage, isReadOnly }) => (
    { Name: volumeNameOf(spec.project, storage), Destination: target, RW: !isReadOnly }
  ));
  // A record without a list of volumes names only the volume of its server.
  if (volume !== undefined && volumes.length === 0) {
    volumes.push({ Name: volume, Destination: "", RW: true });
  }
  return {
    Name: name,
    Config: {
      Image: image,
      Labels: { ...labels },
      Env: Object.entries(env).map((pair) => pair.join("=")),
      Cmd: command ? [...command] : null,
      WorkingDir: workingDir ?? "",
      ...healthcheck && {
        Healthcheck: {
          Test: [...healthcheck.test],
          Interval: healthcheck.intervalMs * NANOSECONDS_PER_MS,
          Timeout: healthcheck.timeoutMs * NANOSECONDS_PER_MS,
          StartPeriod: healthcheck.startPeriodMs * NANOSECONDS_PER_MS,
          Retries: healthcheck.retries,
        },
      },
    },
    HostConfig: {
      ...spec.restart && {
        RestartPolicy: {
          Name: spec.restart.name ?? "on-failure",
          MaximumRetryCount: spec.restart.retries,
        },
      },
      PortBindings: Object.fromEntries(
        [...bindings].map(([key, ports]) => [
          key,
          ports.map(({ port }) => ({ HostIp: "", HostPort: port === 0 ? "" : String(port) })),
        ]),
      ),
    },
    Mounts: [
      ...mounts.map(({ target, path, isReadOnly }) => (
        { ...common, Type: "bind" as const, Source: path, Destination: target, RW: !isReadOnly }
      )),
      ...volumes.map((named) => ({ ...common, ...named, Type: "volume" as const, Source: "" })),
    ],
    Networks: {},
  };
}

/** Returns the record of a new container. */
export function recordOf(
  hosted: HostedContainer,
  request: Request,
  imageId: string,
): ContainerRecord {
  return {
    ...request,
    format: 1,
    Id: hosted.id,
    Created: timeOf(hosted.record.createdMs),
    Image: imageId,
    State: createdState(),
    RestartCount: 0,
    isOwned: false,
    isStopped: false,
  };
}

/** Brings a record up to date in place, since the routes keep its parts. */
export function refresh(record: ContainerRecord, hosted: HostedContainer): void {
  const { startedMs, finishedMs, exitCode } = hosted.record;
  const { status, retries } = hosted;
  record.RestartCount = retries?.count ?? 0;
  Object.assign(record.State, {
    Status: status,
    ExitCode: status === "restarting" ? retries!.lastExitCode : exitCode,
    StartedAt: timeOf(startedMs),
    FinishedAt: timeOf(status === "restarting" ? startedMs : finishedMs),
    Health: hosted.health && healthOf(hosted.health),
  });

  const ports: NonNullable<ContainerRecord["run"]>["ports"] = {};
  for (const { target, port } of hosted.ports) {
    (ports[`${target}/tcp`] ??= []).push({ HostIp: HOSTNAME, HostPort: String(port) });
  }
  record.run = hosted.state === "running" ? { tag: "", cgroups: {}, ports } : undefined;

  const exposed = [...Object.values(hosted.spec.server?.targets ?? {}), ...Object.keys(ports)];
  record.Config.ExposedPorts ??= {};
  for (const port of exposed) record.Config.ExposedPorts[`${Number.parseInt(`${port}`)}/tcp`] = {};
}

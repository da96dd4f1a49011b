/** Writes an application as manifests for Kubernetes 1.30 or later. */
import type { AppReport, ReleaseReport } from "../api.ts";
import { targetsOf } from "../control/state.ts";
import { placeVariables } from "../host/driver.ts";
import { originOf } from "../host/health.ts";
import type { Autoscaling, ReleaseSettings } from "../spec.ts";

/** A manifest, and what its user must know or supply. */
type Document = [manifest: object, ...comments: (string | false)[]];

/** Kubernetes signals a pod while proxies still send to it; a pause before the signal closes that gap. */
const PRE_STOP_SECONDS = 5;
const LOOPBACK = /^(?:127\.|::1$|localhost$)/;

/** Quotes all but plain words: `@std/yaml` leaves `089` and `0o17` bare, which Kubernetes reads as numbers. */
function scalar(value: unknown): string {
  const isWord = typeof value === "string" && /^[a-z/][\w./-]*$/i.test(value) &&
    !/^(?:y|n|yes|no|on|off|true|false|null)$/i.test(value);
  return isWord ? value : JSON.stringify(value).replace(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** The lines of a mapping or a list, without entries that are undefined or empty. */
function yamlLines(value: object): string[] {
  return Object.entries(value).flatMap(([key, one]) => {
    const head = Array.isArray(value) ? "-" : `${key}:`;
    if (typeof one !== "object") return one === undefined ? [] : [`${head} ${scalar(one)}`];
    const lines = yamlLines(one).map((line) => `  ${line}`);
    if (lines.length === 0) return [];
    return head === "-" ? [`-${lines[0]!.slice(1)}`, ...lines.slice(1)] : [head, ...lines];
  });
}

/** Kubernetes replaces `$(NAME)` in commands and variables, and reads `$$` as `$`. */
const literal = (text: string): string => text.replace(/\$(?=[$(])/g, "$$$$");
const seconds = (timeMs: number): number => Math.max(1, Math.ceil(timeMs / 1_000));
const millicores = (cpus: number): string => `${Math.max(1, Math.round(cpus * 1_000))}m`;

/** The name of a Service is a DNS label that begins with a letter. */
function objectName(name: string): string {
  return name.toLowerCase().replace(/[^a-z0-9-]/g, "-").replace(/^(?![a-z])/, "x")
    .slice(0, 63).replace(/-+$/, "");
}

function probes(settings: ReleaseSettings): object {
  const { health, worker, port } = settings, { host } = originOf(settings, false);
  const action = health.command
    ? { exec: { command: health.command.map(literal) } }
    : worker
    ? undefined
    : health.path
    ? {
      httpGet: {
        path: health.path,
        port,
        ...host && { httpHeaders: [{ name: "Host", value: host }] },
      },
    }
    : { tcpSocket: { port } };
  if (action === undefined) return {};
  const probe = {
    ...action,
    timeoutSeconds: seconds(health.timeoutMs ?? 2_000),
    periodSeconds: seconds(health.intervalMs ?? 2_000),
    failureThreshold: health.retries ?? 3,
  };
  const failureThreshold = seconds(health.startPeriodMs ?? 60_000);
  return {
    startupProbe: { ...probe, periodSeconds: 1, failureThreshold },
    readinessProbe: probe,
    livenessProbe: probe,
  };
}

function affinity(constraints: readonly string[]): object {
  const matchExpressions = constraints.map((constraint) => {
    const [, label, not, value] = /^(.*?)(!?)=(.*)$/s.exec(constraint)!;
    const key = label === "name" ? "kubernetes.io/hostname" : label;
    return { key, operator: not ? "NotIn" : "In", values: [value] };
  });
  const required = { nodeSelectorTerms: [{ matchExpressions }] };
  return { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } };
}

function container(name: string, release: ReleaseReport, claims: Map<string, string>): object {
  const { artifact, settings, secrets } = release, isImage = artifact.kind === "image";
  const { command, entrypoint } = settings;
  const mountPath = (target: string) => target.startsWith("/") ? target : `/app/${target}`;
  const variables = {
    HOST: "0.0.0.0",
    ...placeVariables(
      targetsOf({ settings }).map((port) => [port, port]),
      settings.volumes.map((volume) => [volume, mountPath(volume.target)]),
    ),
    ...secrets.length > 0 && { SECRETS_DIR: "/run/secrets" },
    ...settings.env,
  };
  // An image's ENTRYPOINT is `command` here, and its CMD is `args`.
  const words = [...entrypoint ?? [], ...command ?? []];
  const start = isImage && entrypoint === undefined
    ? { args: command?.map(literal) }
    : { command: words.length > 0 || isImage ? words.map(literal) : ["/start"] };
  const amounts = {
    cpu: settings.cpus ? millicores(settings.cpus) : undefined,
    memory: settings.memoryBytes % 2 ** 20
      ? `${settings.memoryBytes}`
      : settings.memoryBytes
      ? `${settings.memoryBytes / 2 ** 20}Mi`
      : undefined,
  };
  return {
    name,
    image: isImage ? artifact.name : `registry.example.com/${name}:${release.number}`,
    ...start,
    workingDir: artifact.kind === "folder" ? "/app" : undefined,
    ports: targetsOf({ settings }).map((containerPort) => ({ containerPort })),
    env: [
      { name: "INSTANCE", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      ...Object.entries(variables).map(([name, value]) => ({ name, value: literal(`${value}`) })),
    ],
    resources: { requests: amounts, limits: amounts },
    ...probes(settings),
    lifecycle: settings.worker ? undefined : { preStop: { sleep: { seconds: PRE_STOP_SECONDS } } },
    volumeMounts: [
      ...settings.volumes.map(({ name, target, readOnly }) => (
        { name: claims.get(name), mountPath: mountPath(target), readOnly }
      )),
      // File by file, since the pod's service account is mounted below /run/secrets too.
      ...secrets.map(({ name, target = `/run/secrets/${name}` }) => (
        { name: "secrets", mountPath: target, subPath: name, readOnly: true }
      )),
    ],
  };
}

function workload(name: string, app: AppReport, release: ReleaseReport): Document[] {
  const { artifact, settings, secrets } = release;
  const claims = new Map<string, string>();
  for (const { name } of settings.volumes) {
    const wanted = objectName(name).slice(0, 60).replace(/-+$/, "");
    const isTaken = ["secrets", ...claims.values()].includes(wanted);
    if (!claims.has(name)) claims.set(name, isTaken ? `${wanted}-${claims.size}` : wanted);
  }
  const isSet = claims.size > 0 && (app.autoscaling?.max ?? app.wanted) > 1;
  const claim = (name: string) => ({
    metadata: { name },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  });
  const own = isSet ? [] : [...claims.values()], labels = { app: name };
  const pod = {
    // Its variables, such as REDIS_PORT=tcp://…, would surprise the application.
    enableServiceLinks: false,
    terminationGracePeriodSeconds: seconds(settings.stopTimeoutMs) +
      (settings.worker ? 0 : PRE_STOP_SECONDS),
    affinity: affinity(settings.constraints),
    containers: [container(name, release, claims)],
    volumes: [
      ...own.map((one) => ({ name: one, persistentVolumeClaim: { claimName: `${name}-${one}` } })),
      ...secrets.length > 0 ? [{ name: "secrets", secret: { secretName: name } }] : [],
    ],
  };
  const rolling = { type: "RollingUpdate", rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
  const spec = {
    replicas: app.autoscaling ? undefined : app.wanted,
    selector: { matchLabels: labels },
    ...isSet
      ? { serviceName: name, volumeClaimTemplates: [...claims.values()].map(claim) }
      : { strategy: claims.size > 0 ? { type: "Recreate" } : rolling },
    template: { metadata: { labels }, spec: pod },
  };
  const storage =
    "Set the size of the storage, and copy the volume's data: the claim starts empty.";
  const fromFiles = secrets.map(({ name }) => `--from-file=${name}=FILE`).join(" ");
  return [
    [
      {
        apiVersion: "apps/v1",
        kind: isSet ? "StatefulSet" : "Deployment",
        metadata: { name },
        spec,
      },
      `Release ${release.number} of ${app.name}.`,
      {
        image: "The cluster must be able to pull the image: push it to a registry if you built it.",
        folder: `Build an image with the folder ${artifact.name} at /app, and set "image".`,
        rootfs: `Make an image of ${artifact.name} (docker import), and set "image".`,
      }[artifact.kind],
      secrets.length > 0 &&
      `Create its secrets: kubectl create secret generic ${name} ${fromFiles}`,
      "Add the NAME_URL variables that it reads: another application is at http://NAME:PORT.",
      settings.constraints.length > 0 && "Give nodes the labels that its affinity asks for.",
      settings.restart !== "always" && "Kubernetes restarts its pods whenever they exit.",
      isSet && `A StatefulSet gives each replica its own claim. ${storage}`,
    ],
    ...own.map((one): Document => [
      { apiVersion: "v1", kind: "PersistentVolumeClaim", ...claim(`${name}-${one}`) },
      storage,
    ]),
  ];
}

function network(name: string, settings: ReleaseSettings): Document[] {
  const service = (title: string, type: string, pairs: Map<number, number>) => ({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: title },
    spec: {
      type,
      selector: { app: name },
      ports: [...pairs].map(([port, targetPort]) => ({ name: `tcp-${port}`, port, targetPort })),
    },
  });
  const inner = new Map(targetsOf({ settings }).map((port) => [port, port]));
  const open = settings.ports.filter(({ hostname = "" }) => !LOOPBACK.test(hostname));
  const outer = new Map(open.map(({ published, target }) => [published, target]));
  const backend = { service: { name, port: { number: settings.port } } };
  const rules = [`${name}.local`, ...settings.domains].map((host) => (
    { host, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }
  ));
  const documents: (Document | false)[] = [
    inner.size > 0 && [
      service(name, "ClusterIP", inner),
      open.length < settings.ports.length &&
      "For the ports that were published on a loopback address, use kubectl port-forward.",
    ],
    outer.size > 0 && [
      service(`${name.slice(0, 57)}-ports`, "LoadBalancer", outer),
      "The published ports. A load balancer may open them to the internet.",
    ],
    !settings.worker && [
      { apiVersion: "networking.k8s.io/v1", kind: "Ingress", metadata: { name }, spec: { rules } },
      'Set "ingressClassName" unless the cluster has a default, and add "tls" for HTTPS.',
    ],
  ];
  return documents.filter((document) => document !== false);
}

function autoscaler(name: string, kind: string, goal: Autoscaling, cpus: number): Document {
  const { min, max, cpuPercent, requests = cpuPercent === undefined ? 10 : undefined } = goal;
  const average = (averageValue: string) => ({ type: "AverageValue", averageValue });
  const metrics: object[] = [];
  if (cpuPercent !== undefined) {
    const target = cpus > 0
      ? { type: "Utilization", averageUtilization: Math.ceil(cpuPercent) }
      : average(millicores(cpuPercent / 100));
    metrics.push({ type: "Resource", resource: { name: "cpu", target } });
  }
  if (requests !== undefined) {
    const metric = { name: "http_requests_in_flight" };
    metrics.push({ type: "Pods", pods: { metric, target: average(`${requests}`) } });
  }
  const scaleTargetRef = { apiVersion: "apps/v1", kind, name };
  return [
    {
      apiVersion: "autoscaling/v2",
      kind: "HorizontalPodAutoscaler",
      metadata: { name },
      spec: { scaleTargetRef, minReplicas: min, maxReplicas: max, metrics },
    },
    cpuPercent !== undefined && "Scaling by CPU needs metrics-server.",
    requests !== undefined && "Supply http_requests_in_flight through a custom metrics adapter.",
  ];
}

/**
 * Returns a release as YAML for `kubectl apply`: Deployment, claims, Services, Ingress and autoscaler, as far as it
 * needs them. Secrets are only referred to. Comments say what the user must still supply.
 */
export function exportManifests(app: AppReport, release: ReleaseReport): string {
  const name = objectName(app.name), { settings } = release;
  const documents = [...workload(name, app, release), ...network(name, settings)];
  const { kind } = documents[0]![0] as { kind: string };
  if (app.autoscaling) documents.push(autoscaler(name, kind, app.autoscaling, settings.cpus));
  return documents.map(([manifest, ...comments]) =>
    [
      ...comments.filter((text) => text !== false).map((text) =>
        `# ${text.replace(/[\p{C}\u2028\u2029]/gu, " ")}`
      ),
      ...yamlLines(manifest),
      "",
    ].join("\n")
  ).join("---\n");
}

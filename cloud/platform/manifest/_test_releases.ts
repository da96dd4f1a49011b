/** Applications for the tests of `exportManifests()`. */
import type { AppReport, ReleaseReport } from "../api.ts";
import { type Artifact, DEFAULT_SETTINGS, type ReleaseSettings } from "../spec.ts";
import { exportManifests } from "./kubernetes.ts";

interface Case extends Partial<ReleaseSettings> {
  app?: Partial<AppReport>;
  kind?: Artifact["kind"];
  secrets?: ReleaseReport["secrets"];
}

export function exportOf({ app, kind = "image", secrets = [], ...settings }: Case): string {
  const report = { name: "shop", release: 7, isUpdating: false, wanted: 1, ready: 1 };
  return exportManifests({ ...report, domains: [], replicas: [], ...app }, {
    ...{ number: 7, digest: "", createdMs: 0, note: "", state: "current", reason: "", secrets },
    artifact: { kind, digest: "", sizeBytes: 0, name: kind === "image" ? "shop:1" : "my\napp" },
    settings: { ...DEFAULT_SETTINGS, ...settings },
  });
}

/** Texts that YAML or Kubernetes would read as something else. */
export const ODD_TEXTS: readonly string[] = [
  ...["", "089", "0o17", "1e3", "yes", "N", "null", "~", "=", "<<", "2026-01-01", ".inf", "- a"],
  ...["a: b # c", "two\nlines\n---\n", "'\"\\", "é 🌱\u2028\x7f\x85"],
];

const volumes = ["db_data", "db-data", "secrets", "_", `9${"x".repeat(99)}`]
  .map((name, index) => ({ name, target: `/data/${index}`, readOnly: index === 1 }));

export const CASES: Readonly<Record<string, Case>> = {
  defaults: {},
  folder: { kind: "folder", command: ["deno", "task", "start"], health: { path: "/up?a=1" } },
  rootfs: { kind: "rootfs", app: { wanted: 0 }, restart: "no", stopTimeoutMs: 0 },
  worker: { worker: true, app: { autoscaling: { min: 1, max: 3, cpuPercent: 62.5 } } },
  command: { entrypoint: ["tini", "--"], command: ["sh", "-c", "echo $(date) $$"] },
  check: { worker: true, health: { command: ["true"], intervalMs: 10, startPeriodMs: 0 } },
  variables: {
    env: {
      ...Object.fromEntries(ODD_TEXTS.map((text, at) => [`V${at}`, text])),
      "a.b": "",
      "PORT": "8080",
    },
  },
  limits: { cpus: 0.015, memoryBytes: 100_000_000, constraints: ["disk=ssd", "name!=node-2"] },
  ports: {
    app: { name: "a".repeat(56) },
    port: 80,
    expose: [80, 9100],
    domains: ["shop.example.com"],
    ports: [{ published: 8000, target: 80 }, { published: 22, target: 22, hostname: "127.0.0.1" }],
  },
  secrets: { secrets: [{ name: "api_key.txt" }, { name: "tls", target: "/etc/tls.pem" }] },
  volume: { kind: "folder", command: ["a"], volumes: [{ name: "data", target: "data" }] },
  volumes: { volumes, secrets: [{ name: "key" }] },
  stateful: { volumes, app: { wanted: 3 } },
  scaled: {
    cpus: 0.5,
    volumes: volumes.slice(0, 1),
    app: { autoscaling: { min: 1, max: 9, cpuPercent: 150, requests: 0.5 } },
  },
  requests: { app: { autoscaling: { min: 2, max: 4 } } },
};

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { parse } from "@std/yaml";
import { CASES, exportOf, ODD_TEXTS } from "./_test_releases.ts";

// deno-lint-ignore no-explicit-any
const documents = (name: string): any[] =>
  exportOf(CASES[name]!).split(/^---\n/m).map((text) => parse(text));
const containerOf = (name: string) => documents(name)[0].spec.template.spec.containers[0];

Deno.test("`exportManifests()` writes the objects that an application needs", () => {
  const kinds = (name: string) => documents(name).map(({ kind }) => kind).join(" ");
  assertEquals(kinds("requests"), "Deployment Service Ingress HorizontalPodAutoscaler");
  assertEquals(kinds("worker"), "Deployment HorizontalPodAutoscaler");
  assertEquals(kinds("volume"), "Deployment PersistentVolumeClaim Service Ingress");
  assertEquals(kinds("stateful"), "StatefulSet Service Ingress");
  assertEquals(documents("volume")[0].spec.strategy, { type: "Recreate" });
  assertEquals(documents("scaled").at(-1).spec.scaleTargetRef.kind, "StatefulSet");
  assertEquals(["rootfs", "requests"].map((name) => documents(name)[0].spec.replicas), [
    0,
    undefined,
  ]);
});

Deno.test("`exportManifests()` opens no port that was bound to a loopback address", () => {
  const [, inner, outer, ingress] = documents("ports");
  assertEquals(inner.spec.ports.map(({ port }: { port: number }) => port), [80, 9100, 22]);
  assertEquals(outer.spec.ports, [{ name: "tcp-8000", port: 8000, targetPort: 80 }]);
  assertEquals(ingress.spec.rules[1].host, "shop.example.com");
});

Deno.test("`exportManifests()` keeps commands and variables as they are", () => {
  assertEquals(containerOf("command").command, ["tini", "--", "sh", "-c", "echo $$(date) $$$"]);
  assertEquals(containerOf("rootfs").command, ["/start"]);
  const { env } = containerOf("variables");
  assertEquals(env.slice(4, -1).map(({ value }: { value: string }) => value), ODD_TEXTS);
});

Deno.test("`exportManifests()` tells a program where to listen, as a container of the platform does", () => {
  const [_instance, ...env]: { name: string; value: string }[] = containerOf("ports").env;
  assertEquals(env.map(({ name, value }) => `${name}=${value}`), [
    "HOST=0.0.0.0",
    "PORT=80",
    "PORT_80=80",
    "PORT_9100=9100",
    "PORT_22=22",
  ]);
});

Deno.test("`exportManifests()` refers to secrets, and says what is missing", () => {
  assertEquals(containerOf("secrets").volumeMounts, [
    {
      name: "secrets",
      mountPath: "/run/secrets/api_key.txt",
      subPath: "api_key.txt",
      readOnly: true,
    },
    { name: "secrets", mountPath: "/etc/tls.pem", subPath: "tls", readOnly: true },
  ]);
  assert(documents("secrets").every(({ kind }) => kind !== "Secret"));
  assertStringIncludes(
    exportOf(CASES.secrets!),
    "create secret generic shop --from-file=api_key.txt",
  );
  assertStringIncludes(exportOf(CASES.folder!), "# Build an image with the folder my app at /app");
});

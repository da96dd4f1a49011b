/** Where version 1 of a project's folder has a server's data, so that it is found again. Do not change the rule. */
import { relative } from "node:path";
import type { Field } from "../compose_file/field.ts";
import { declared, hostPath, readMount } from "../compose_file/values.ts";

/** The two parts of the path of a data folder, below the project's own folder. */
export interface Version1Storage {
  /** `volume`, `bind`, `tmpfs`, or `container` without a mount. */
  readonly type: string;
  /** The volume's name, the folder's path from the project, or the service's name. */
  readonly name: string;
}

/** The targets that count as data folders, by the name of the protocol or else of the service. */
const DATA_FOLDERS: Readonly<Record<string, RegExp>> = {
  postgres: /^\/(?:var\/lib\/postgres(?:ql)?|bitnami|data|pgdata)(?:\/|$)/,
  redis: /^\/(?:data|bitnami)(?:\/|$)/,
  rabbitmq: /^\/(?:var\/lib\/rabbitmq|bitnami)(?:\/|$)/,
  kafka: /^\/(?:var\/lib\/(?:kafka|redpanda)|bitnami|kafka|tmp\/k\w+-[\w-]*logs)(?:\/|$)/,
  elasticsearch: /^\/(?:usr\/share\/\w+search\/data|bitnami)(?:\/|$)/,
  etcd: /^\/(?:(?:var\/lib\/)?etcd(?:-data)?|bitnami|data)(?:\/|$)/,
  prometheus: /^\/(?:prometheus|opt\/bitnami\/prometheus\/data)(?:\/|$)/,
  loki: /^(?:\/tmp)?\/loki(?:\/|$)/,
};

/** Returns the storage of the deepest mount whose target looks like a data folder. */
export function version1StorageOf(service: Field, file: Field, kind: string): Version1Storage {
  const container = { type: "container", name: service.key };
  const tmpfs = { type: "tmpfs", name: service.key };
  const byTarget = new Map<string, Version1Storage>();

  for (const field of service.get("volumes").items()) {
    const { type, source, target } = readMount(field);
    if (source === undefined) {
      byTarget.set(target, type === "tmpfs" ? tmpfs : container);
    } else if (type === "bind") {
      byTarget.set(target, { type, name: relative(file.files.folder, hostPath(field, source)) });
    } else {
      const name = declared(file.get("volumes"), source, field).get("name");
      byTarget.set(target, { type, name: name.isSet ? name.text() : source });
    }
  }
  for (const field of service.get("tmpfs").oneOrMore()) {
    byTarget.set(field.text().replace(/\/*(?::.*)?$/, ""), tmpfs);
  }

  const [deepest] = [...byTarget.keys()]
    .filter((target) => DATA_FOLDERS[kind]?.test(target))
    .sort((a, b) => b.length - a.length);
  return deepest === undefined ? container : byTarget.get(deepest)!;
}

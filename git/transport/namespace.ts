/**
 * Namespaces (gitnamespaces): the refs below a prefix, served as if they were a repository's own.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { UploadPackSource } from "./upload_pack.ts";

/** The prefix of the refs of a namespace, which may be nested (`a/b`). It is empty for none. */
export function namespacePrefix(namespace: ByteString = ""): ByteString {
  const levels = namespace.split("/").filter((level) => level !== "");
  const prefix = levels.map((level) => `refs/namespaces/${level}/`).join("");
  if (prefix !== "" && !isRefName(prefix.slice(0, -1))) {
    throw new GitError("invalid", `'${namespace}' is not allowed as a namespace`);
  }
  return prefix;
}

/** A view of a repository that has only the refs of a namespace, without their prefix. */
export function inNamespace(source: UploadPackSource, namespace?: ByteString): UploadPackSource {
  const prefix = namespacePrefix(namespace);
  if (prefix === "") return source;

  const { objects, refs } = source;
  const strip = (name: ByteString) => name.startsWith(prefix) ? name.slice(prefix.length) : name;
  return {
    objects,
    refs: {
      id: (name) => refs.id(prefix + name),
      read(name) {
        const value = refs.read(prefix + name);
        return value?.kind === "symbolic" ? { ...value, target: strip(value.target) } : value;
      },
      list: (start = "refs/") =>
        refs.list(prefix + start).map((ref) => ({
          ...ref,
          name: strip(ref.name),
          ...(ref.symbolic === undefined ? {} : { symbolic: strip(ref.symbolic) }),
        })),
    },
  };
}

/**
 * Returns what a `Worker` of `node:worker_threads` starts from. It takes only files and `data:` URLs, so
 * a module on the web, as from JSR, is imported by one of those.
 */
export function threadUrl(module: URL): URL {
  if (module.protocol === "file:" || module.protocol === "data:") return module;
  const script = `import ${JSON.stringify(module.href)};`;
  return new URL(`data:text/javascript,${encodeURIComponent(script)}`);
}

// Stands for every export until the script `prepare` has built the package.
throw new Error(
  "Cannot load @groundwork/std: it was installed from Git, and its build script has not run. " +
    "Allow its `prepare` script and install it again, or install the tarball of `deno task pack`.",
);

// npm puts a shell in between, which ends at a signal and does not pass it on. What this process starts is not npm's.
if (process.env.npm_command !== undefined) {
  delete process.env.npm_command;
  const shell = process.ppid;
  const look = setInterval(() => {
    if (process.ppid === shell) return;
    clearInterval(look);
    process.kill(process.pid, "SIGTERM");
  }, 250).unref();
}

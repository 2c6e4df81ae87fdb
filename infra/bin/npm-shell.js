// npm runs commands in a shell that dies on a signal without forwarding it. This applies only to this process, not to its children.
if (process.env.npm_command !== undefined) {
  delete process.env.npm_command;
  const shell = process.ppid;
  const look = setInterval(() => {
    if (process.ppid === shell) return;
    clearInterval(look);
    process.kill(process.pid, "SIGTERM");
  }, 250).unref();
}

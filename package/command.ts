/** How the user calls this program, for texts that give a command to copy. */
export const COMMAND = commandOfUser();

function commandOfUser(): string {
  const isCheckout = import.meta.url.endsWith('.ts');
  if (isCheckout) return 'npm run -s evenkeel --';
  return process.env.npm_command === 'exec' ? 'npx evenkeel' : 'evenkeel';
}

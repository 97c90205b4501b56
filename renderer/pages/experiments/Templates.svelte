<script lang="ts">
  import { href } from '../../app/routes.ts'
  import { templateHints, templateNames } from '../../messages/new-experiment.ts'
  import { type Template, templates } from './templates.ts'

  /** If given, called instead of navigating to the form. */
  const { choose }: { choose?: (name: Template) => void } = $props()

  function take(event: MouseEvent, name: Template) {
    if (!choose) return
    event.preventDefault()
    choose(name)
  }
</script>

<ul>
  {#each Object.keys(templates) as Template[] as name (name)}
    <li>
      <a href={href('newExperiment', undefined, { template: name })} onclick={(event) => take(event, name)}>
        <strong>{templateNames[name]}</strong>
        <span>{templateHints[name]}</span>
      </a>
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(14rem, 100%), 1fr));
    gap: 0.75rem;
  }
  a {
    display: grid;
    align-content: start;
    gap: 0.2rem;
    height: 100%;
    padding: 0.75rem 0.875rem;
    border: 1px solid var(--line-strong);
    border-radius: var(--radius);
    color: var(--text);
  }
  a:hover {
    border-color: var(--accent);
    background: var(--hover);
    text-decoration: none;
  }
  span {
    font-size: var(--size-s);
    color: var(--text-2);
  }
</style>

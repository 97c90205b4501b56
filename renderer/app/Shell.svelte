<script lang="ts">
  import { onMount } from 'svelte'
  import { problemFrom } from '../api/client.ts'
  import { pages, t } from '../messages/app.ts'
  import Button from '../ui/Button.svelte'
  import ProblemView from '../ui/ProblemView.svelte'
  import Banner from './Banner.svelte'
  import { getConsole } from './context.ts'
  import NotFound from './NotFound.svelte'
  import PageError from './PageError.svelte'
  import { isPanel, loadPage, preloadPages } from './pages.ts'
  import Keyboard from './palette/Keyboard.svelte'
  import Sidebar from './Sidebar.svelte'
  import StatusBar from './StatusBar.svelte'
  import PageHead from '../ui/PageHead.svelte'
  import NotAllowed from './NotAllowed.svelte'
  import SectionTabs from './SectionTabs.svelte'

  const { router, login } = getConsole()
  let palette = $state(false)
  let main: HTMLElement
  const place = $derived(router.place)
  // Pair each page with its route, so that the outgoing page never gets the next page's parameters.
  const opening = $derived(
    place && loadPage(place.page, (route) => !login.me || login.may(route)).then((Page) => ({ Page, place })),
  )

  onMount(preloadPages)

  /** Moves the focus to the main content without changing the URL. */
  function skip(event: MouseEvent) {
    event.preventDefault()
    main.focus()
  }
</script>

<a class="skip" href="#page" onclick={skip}>{t.skip}</a>
<div class="shell">
  <Sidebar openPalette={() => (palette = true)} />
  <div class="main">
    <Banner />
    <SectionTabs />
    <main id="page" tabindex="-1" bind:this={main}>
      {#if !opening}
        <NotFound />
      {:else}
        {#await opening then { Page, place }}
          <!-- Recreate the page when its parameters change, so that no state carries over. -->
          {#key JSON.stringify(place)}
            <!-- Navigation keeps working if a page throws. The error is still reported to the browser console. -->
            <svelte:boundary onerror={(error) => reportError(error)}>
              {#if isPanel(place.page) && Page !== NotAllowed}<PageHead title={pages[place.page]} />{/if}
              <Page params={place.params} />
              {#snippet failed(error, reset)}<PageError {error} {reset} />{/snippet}
            </svelte:boundary>
          {/key}
        {:catch error}
          <ProblemView problem={problemFrom(error)}>
            {#snippet actions()}<Button onclick={() => location.reload()}>{t.reload}</Button>{/snippet}
          </ProblemView>
        {/await}
      {/if}
    </main>
    <StatusBar />
  </div>
</div>
<Keyboard bind:palette />

<style>
  .shell {
    display: grid;
    grid-template-columns: 13.25rem minmax(0, 1fr);
    height: 100vh;
    height: 100dvh;
  }
  .main {
    display: flex;
    flex-direction: column;
    min-height: 0;
    min-width: 0;
  }
  main {
    flex: 1;
    min-height: 0;
    padding: 1.5rem 1.75rem 2rem;
    overflow: auto;
    outline: none;
  }
  main > :global(*) {
    max-width: 84rem;
    margin-inline: auto;
  }
  /* Lets an element such as a log fill the remaining height, so that its end stays visible. */
  main:has(:global(.fills-page)) {
    display: flex;
    flex-direction: column;
  }
  main:has(:global(.fills-page)) > :global(:not(dialog)) {
    flex: none;
    width: 100%;
  }
  main > :global(:not(dialog):has(> .fills-page)) {
    display: flex;
    flex: 1 0 22rem;
    min-height: 0;
  }
  main :global(.fills-page) {
    flex: 1;
    min-width: 0;
    min-height: 0;
  }
  .skip {
    position: absolute;
    z-index: 30;
    left: 0.5rem;
    top: -3rem;
    padding: 0.4rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--surface);
  }
  .skip:focus {
    top: 0.5rem;
    box-shadow: var(--shadow-float);
  }
  @media (width < 900px) {
    .shell {
      grid-template: auto minmax(0, 1fr) / minmax(0, 1fr);
    }
    main {
      padding: 1rem;
    }
  }
</style>

import streamlit as st

st.text(f"headers: {sorted(st.context.headers)} cookies: {sorted(st.context.cookies)}")
if file := st.file_uploader("File"):
    st.text(f"read {file.size} bytes")

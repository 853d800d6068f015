<pacemaker-result api-version="2.38" request="crmadmin --status=node1 --output-as=xml">
  <crmd node_name="node1" state="S_IDLE" result="ok"/>
  <status code="0" message="OK"/>
</pacemaker-result>
